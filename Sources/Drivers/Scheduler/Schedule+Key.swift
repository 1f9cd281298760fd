import EventModel

extension Schedule {
    /// The ARN of the key that `KmsKeyArn` named when the schedule was written. ``input`` is encrypted under it.
    package var boundKey: String? { members["BoundKey"]?.string }

    /// The `Input` of the target.
    package var input: String? {
        get { members["Target"]?.object?["Input"]?.string }
        set {
            var target = members["Target"]?.object ?? [:]
            target["Input"] = newValue.map(JSONValue.string)
            members["Target"] = .object(target)
        }
    }

    package mutating func bind(to key: String, sealedInput: String?) {
        requestFingerprint = fingerprint
        members["BoundKey"] = .string(key)
        input = sealedInput
    }
}
