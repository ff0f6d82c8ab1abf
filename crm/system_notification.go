package crm

// EntityNotificationMail records which of a user's notifications have been emailed. Only masters have it.
const EntityNotificationMail EntityID = 191

// NotificationMailKeys holds the keys of the notifications, sorted and separated by spaces.
const NotificationMailKeys FieldID = 16

func notificationMailEntity() *Entity {
	return privateEntity(EntityNotificationMail, "notification_mail", "Notification email", nil,
		newField(NotificationMailKeys, "keys", "Keys", Text))
}
