import AWSWire
import EventModel
import Queues

/// Reads and checks the messages that clients send (spec: control §13.3, §13.6).
struct QueueMessageRules {
    /// The most bytes that a message may have.
    var maximumBytes: Int
    /// What depends on the type of the queue.
    var groups: QueueGroupRules

    /// The message of a SendMessage request or of a batch entry. Its size is not checked yet.
    func message(_ input: QueueInput, sender: String) throws(AWSError) -> OutgoingMessage {
        let body = try input.required("MessageBody")
        try Self.check(characters: body)
        let delay = try input.integer("DelaySeconds", 0...900, "DelaySeconds must be >= 0 and <= 900.")
        var message = OutgoingMessage(
            body: Array(body.utf8),
            attributes: try QueueMessageAttributes.read(input),
            traceHeader: try QueueMessageAttributes.traceHeader(input),
            groupID: try QueueGroupRules.id(input, "MessageGroupId"),
            delay: delay.map { .seconds($0) },
            sender: sender
        )
        try groups.complete(&message, input)
        return message
    }

    /// The size of a message: the bytes of its body and of its attributes' names, types and values.
    static func size(of message: OutgoingMessage) -> Int {
        message.attributes.reduce(message.body.count) { $0 + $1.byteCount }
    }

    /// The error for a message that is longer than ``maximumBytes``.
    func tooLong(inBatch: Bool) -> AWSError {
        AWSError(
            .invalidParameterValue,
            (inBatch ? "One or more parameters cannot be validated." : "One or more parameters are invalid.")
                + " Reason: Message must be shorter than \(maximumBytes) bytes."
        )
    }

    /// Refuses characters that XML cannot hold.
    static func check(
        characters text: String,
        _ kind: AWSErrorKind = .invalidMessageContents
    ) throws(AWSError) {
        guard MessageCharacters.areValid(in: text) else { throw AWSError(kind, MessageCharacters.refusal) }
    }
}
