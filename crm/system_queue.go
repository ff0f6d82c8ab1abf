package crm

// The entities of the masters' job queue. They are secret, so only their own use cases read and write them.
const (
	EntityJobQueue  EntityID = 80 // the state of the queue; a second record has only QueueLastJob
	EntityQueuedJob EntityID = 81
)

// Fields of the job queue's state.
const (
	QueueNode     FieldID = 16 // the master that runs the jobs; empty: the leader
	QueueTimeline FieldID = 17 // the timeline in which jobs may run; 0: an admin has paused them
	QueueLastJob  FieldID = 19 // the last number that a master gave to an import or mass update
	QueueCrashes  FieldID = 20 // the background work that was running when a master crashed
)

// Fields of a queued job.
const (
	JobKind     FieldID = 16
	JobGroup    FieldID = 17 // ID of the record that the job belongs to, such as a webhook
	JobPayload  FieldID = 18 // JSON without field values, because an erasure does not reach it
	JobState    FieldID = 19
	JobTime     FieldID = 20 // when a waiting job is due, or when any other job ended
	JobFailures FieldID = 21 // failed attempts since it was queued or retried
	JobAttempts FieldID = 22 // JSON: the latest attempts
	JobEdits    FieldID = 23 // number of edits, which each edit compares and increments
	JobProgress FieldID = 24 // JSON: how much of a long job is done
	JobEntity   FieldID = 25 // with JobRecord, the job's subject; see SubjectOf
	JobRecord   FieldID = 26
	JobDepth    FieldID = 27 // for a workflow run, its position in a chain of runs, from 1
	JobSnapshot FieldID = 28 // JSON: the blobs from which another master can continue the job
	JobHold     FieldID = 29 // JSON: the edits of a replica that the job waits for, or has just waited for
	JobHeld     FieldID = 30 // it still waits for them
)

func jobQueueEntity() *Entity {
	return privateEntity(EntityJobQueue, "job_queue", "Job queue", nil,
		newField(QueueNode, "node", "Node", Integer), newField(QueueTimeline, "timeline", "Timeline", Integer),
		newField(QueueLastJob, "last_job", "Last job number", Integer), newField(QueueCrashes, "crashes", "Crashes", Text))
}

func queuedJobEntity() *Entity {
	e := privateEntity(EntityQueuedJob, "queued_job", "Queued job",
		[]Index{{ID: 1, Fields: []string{"group", "state", "time"}}, {ID: 2, Fields: []string{"state", "time"}}},
		newField(JobKind, "kind", "Kind", Text).with(required), newField(JobGroup, "group", "Group", Text).with(required),
		newField(JobPayload, "payload", "Payload", Text), newField(JobState, "state", "State", Text).with(required),
		newField(JobTime, "time", "Time", Instant).with(required).with(indexed), newField(JobFailures, "failures", "Failures", Integer),
		newField(JobAttempts, "attempts", "Attempts", Text), newField(JobEdits, "edits", "Edits", Integer), newField(JobProgress, "progress", "Progress", Text),
		newField(JobEntity, "entity", "Entity", Integer),
		newField(JobRecord, "record", "Record", Text).with(indexed),
		newField(JobDepth, "depth", "Depth", Integer),
		newField(JobSnapshot, "snapshot", "Snapshot", Text),
		newField(JobHold, "hold", "Hold", Text), newField(JobHeld, "held", "Held", Bool).with(indexed))
	e.properties.Leased = true
	e.properties.EventDepth = JobDepth                                                     // a workflow step saves its run in the same edit
	e.properties.Placement = Placement{SubjectEntity: JobEntity, SubjectRecord: JobRecord} // so that branches can show it
	return e
}
