import AWSWire
import EventModel
import Router
import SansIO

/// The patterns of the service's model.
extension TextPattern {
    static let retainedName: TextPattern = TextPattern(#"[A-Za-z0-9][\.\-_A-Za-z0-9]*"#) { value in
        value.utf8.first.map(isAlphanumeric) == true && value.utf8.allSatisfy(isNameByte)
    }

    static let singleLine: TextPattern = TextPattern(#"[^\u0000-\u001F\u007F-\u009F\u2028\u2029]*"#) { value in
        !value.unicodeScalars.contains {
            $0.value < 0x20 || 0x7F...0x9F ~= $0.value || $0.value == 0x2028 || $0.value == 0x2029
        }
    }

    static let clientToken: TextPattern = TextPattern(#"[\u0021-\u007E]+"#) { value in
        value.utf8.allSatisfy { 0x21...0x7E ~= $0 }
    }

    static let policyName: TextPattern = TextPattern("[A-Za-z0-9_]+") { value in
        value.utf8.allSatisfy { isAlphanumeric($0) || $0 == UInt8(ascii: "_") }
    }

    static let accountID: TextPattern = TextPattern(#"\d{12}"#) { AccountID($0) != nil }

    static let metadataKey: TextPattern = TextPattern("[^/]+") { !$0.utf8.contains(UInt8(ascii: "/")) }

    static let contentType: TextPattern = TextPattern("application/.*") { $0.utf8.starts(with: "application/".utf8) }

    static let notBlank: TextPattern = TextPattern(#"[\s\S]*\S[\s\S]*"#) { value in
        value.unicodeScalars.contains { !$0.properties.isWhitespace }
    }

    static let anyARN: TextPattern = TextPattern(#"arn:aws(-[a-z0-9]+)*:[^\s]+"#) { value in
        value.utf8.starts(with: "arn:aws".utf8) && ARN(value) != nil && value.utf8.allSatisfy { $0 > 0x20 }
    }

    static let queueARN: TextPattern = TextPattern(#"arn:aws(-[a-z0-9]+)*:sqs:[a-z0-9-]+:[0-9]{12}:[\w.-]{1,80}"#) {
        guard let arn = ARN($0), arn.service == "sqs", AccountID(arn.account) != nil else { return false }
        return 1...80 ~= arn.resource.utf8.count && arn.resource.utf8.allSatisfy(isNameByte)
    }

    static let expression: TextPattern = TextPattern(#"\{%[\s\S]+?%\}"#) { value in
        value.utf8.count > 4 && SubscriberTarget.isExpression(value)
    }
}

extension ConstraintChecker {
    mutating func description() -> String? { string("Description", length: 0...512, pattern: .singleLine) }

    mutating func clientToken() -> String? { string("ClientToken", length: 1...64, pattern: .clientToken) }

    mutating func namePrefix() -> String? { string("NamePrefix", length: 1...256, pattern: .retainedName) }

    /// Reads a map. Of one that is too long, only as many members are returned as it may have.
    mutating func map(_ name: String, count: Int, keys: ClosedRange<Int>, keyPattern: TextPattern? = nil) -> JSONObject?
    {
        guard var members = object(name)?.members else { return nil }
        let place: String = place(of: name)
        if members.count > count {
            check(mapText: "{...}", at: place, constraint: "Member must have length less than or equal to \(count)")
            members = Array(members.prefix(count))
        }
        for member in members { check(member.key, at: "\(place).key", length: keys, pattern: keyPattern) }
        if Set(members.map { TextKey($0.key) }).count < members.count { mistyped(name, "a map with distinct keys") }
        return JSONObject(members)
    }

    /// Reads a map of strings, whose values no error shows.
    @discardableResult
    mutating func textMap(
        _ name: String,
        count: Int,
        keys: ClosedRange<Int>,
        keyPattern: TextPattern? = nil,
        values: ClosedRange<Int>
    ) -> JSONObject? {
        guard let found = map(name, count: count, keys: keys, keyPattern: keyPattern) else { return nil }
        for member in found.members {
            guard let text = member.value.string else {
                mistyped(name, "a map of strings")
                return nil
            }
            guard !values.contains(text.utf16.count) else { continue }
            let constraint: String = "Map value must have length from \(values.lowerBound) to \(values.upperBound)"
            check(mapText: member.key, at: place(of: name), constraint: constraint)
        }
        return found
    }
}
