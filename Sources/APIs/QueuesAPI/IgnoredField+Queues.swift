import AWSWire
import EventModel

extension IgnoredField {
    static var queues: [IgnoredField] {
        let changes = ["CreateQueue", "SetQueueAttributes"]
        let unencrypted = "messages are stored unencrypted"
        var fields: [IgnoredField] = [
            .key("Attributes.KmsMasterKeyId", of: changes),
            IgnoredField("Attributes.KmsDataKeyReusePeriodSeconds", of: changes, unencrypted),
            IgnoredField("Attributes.SqsManagedSseEnabled", of: changes, unencrypted) { value, _ in
                value.string?.lowercased() == "true"
            },
        ]
        let dropped = "receivers get only StringValue or BinaryValue"
        for map in ["MessageAttributes", "MessageSystemAttributes"] {
            for list in ["StringListValues", "BinaryListValues"] {
                fields.append(IgnoredField("\(map).*.\(list)", of: ["SendMessage"], dropped))
                fields.append(IgnoredField("Entries.\(map).*.\(list)", of: ["SendMessageBatch"], dropped))
            }
        }
        return fields
    }
}
