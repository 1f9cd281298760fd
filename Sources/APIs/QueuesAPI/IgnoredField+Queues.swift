import AWSWire
import EventModel

extension IgnoredField {
    static var queues: [IgnoredField] {
        let changes = ["CreateQueue", "SetQueueAttributes"]
        var fields: [IgnoredField] = [
            IgnoredField("Attributes.KmsDataKeyReusePeriodSeconds", of: changes, "the key is checked at every call")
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
