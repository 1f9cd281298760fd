import Router
import ServiceKit
import Testing

extension ServiceFixture {
    /// A disabled key that holds a message. Each reading enables it for a moment.
    static let keys = Self(evidence: "paused, then readable") {
        let texts = try $0.call("kms", "CreateKey").split(separator: "'")
        let key = try #require(texts.first { $0.hasPrefix("arn:") })
        try $0.call("kms", "CreateAlias", "'AliasName':'alias/k','TargetKeyId':'\(key)'")
        try $0.call("sqs", "CreateQueue", "'QueueName':'q','Attributes':{'KmsMasterKeyId':'alias/k'}")
        try $0.call("sqs", "SendMessage", "'QueueUrl':'q','MessageBody':'hello'")
        try $0.call("kms", "RotateKeyOnDemand", "'KeyId':'\(key)'")
        try $0.call("kms", "DisableKey", "'KeyId':'\(key)'")
    } read: { client in
        let texts = try client.send("kms", "DescribeKey", "'KeyId':'alias/k'").body.split(separator: "'")
        guard let key = texts.first(where: { $0.hasPrefix("arn:") }) else { return "no key" }
        let receive = { try client.send("sqs", "ReceiveMessage", "'QueueUrl':'q','VisibilityTimeout':0").body }
        let before = try receive()
        try client.call("kms", "EnableKey", "'KeyId':'\(key)'")
        let after = try receive()
        try client.call("kms", "DisableKey", "'KeyId':'\(key)'")
        return before.contains("KmsDisabled") && after.contains("hello") ? "paused, then readable" : before + after
    }

    static let keyPauses = Self(evidence: "1 paused") {
        try keys.fill($0)
        try $0.putRule(target: $0.arn("sqs", "q"))
        try $0.putEvent()
    } read: {
        "\($0.host.router.durableServices.inventory(of: $0.account)["targets that waited for a key"] ?? 0) paused"
    }
}
