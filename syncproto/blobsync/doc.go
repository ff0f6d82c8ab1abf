// Package blobsync replicates the blobs that records refer to (see [crm.BlobFields]), and removes the others. See
// docs/internals/design/0006-files.md, and docs/internals/protocol.md for the frames.
//
// A tracker compares the records with the store, and puts what has to move into a taskQueue. One link for each peer
// runs those tasks as requests on a session, which exists only while there are tasks. A handler answers the requests
// of another node. Both ends write received bytes through the inbox, which keeps them across connections.
package blobsync
