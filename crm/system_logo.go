package crm

// EntityLogo holds each logo that a letterhead has had, so that an issued document can refer to its logo instead of
// copying it. The records never change.
const EntityLogo EntityID = 99

// LogoImage is the field that has the image as a data URL.
const LogoImage FieldID = 16

// LogoID returns the ID of the record that holds an image. It is a hash of the image, and the same at every node.
func LogoID(image Value) RecordID { return RecordID{}.Derive("logo " + image.Str()) }

func logoEntity() *Entity {
	return &Entity{ID: EntityLogo, Name: "letterhead_logo", Label: "Logo", Plural: "Logos", Home: HomeShared, Scope: ScopeCompany,
		System: true, Secret: true, Title: []string{"image"}, Fields: []*Field{newField(LogoImage, "image", "Image", Text)}}
}
