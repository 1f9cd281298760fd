import EventModel

/// The patterns of the service's model (spec: control §5.1).
extension TextPattern {

    package static let executionRole = TextPattern(#"^arn:aws(-[a-z]+)?:iam::\d{12}:role\/[\w+=,.@\/-]+$"#) { value in
        arn(value, of: "iam") { arn in
            arn.region.isEmpty && rest(of: arn, behind: "role/", allows: "+=,.@/-_")
        }
    }

    package static let deadLetterQueue = TextPattern(#"^arn:aws(-[a-z]+)?:sqs:[a-z0-9\-]+:\d{12}:[a-zA-Z0-9\-_]+$"#) {
        value in
        arn(value, of: "sqs") { arn in !arn.region.isEmpty && rest(of: arn, behind: "", allows: "-_") }
    }

    package static let kmsKeyARN = TextPattern(
        #"^arn:aws(-[a-z]+)?:kms:[a-z0-9\-]+:\d{12}:(key|alias)\/[0-9a-zA-Z-_]*$"#
    ) { value in
        arn(value, of: "kms") { arn in
            guard !arn.region.isEmpty else { return false }
            return arn.resource == "key/" || arn.resource == "alias/"
                || rest(of: arn, behind: "key/", allows: "-_") || rest(of: arn, behind: "alias/", allows: "-_")
        }
    }

    package static let scheduleGroupARN = TextPattern(
        #"^arn:aws(-[a-z]+)?:scheduler:[a-z0-9\-]+:\d{12}:schedule-group\/[0-9a-zA-Z-_.]+$"#
    ) { value in
        arn(value, of: "scheduler") { arn in
            !arn.region.isEmpty && rest(of: arn, behind: "schedule-group/", allows: "-_.")
        }
    }

    /// Sources of events; those that begin with `aws.` belong to AWS.
    package static let eventSource = TextPattern(
        #"^(?=[/\.\-_A-Za-z0-9]+)((?!aws\.).*)|(\$(\.[\w_-]+(\[(\d+|\*)\])*)*)$"#
    ) { value in
        guard let first = value.utf8.first else { return false }
        return (isNameByte(first) || first == UInt8(ascii: "/")) && !value.utf8.starts(with: "aws.".utf8)
    }

    private static func arn(_ value: String, of service: String, _ test: (ARN) -> Bool) -> Bool {
        guard let arn = ARN(value), arn.service == service, AccountID(arn.account) != nil else { return false }
        let isRegion = arn.region.utf8.allSatisfy { byte in
            byte >= 0x61 && byte <= 0x7A || byte >= 0x30 && byte <= 0x39 || byte == UInt8(ascii: "-")
        }
        return arn.partition.utf8.starts(with: "aws".utf8) && isRegion && test(arn)
    }

    /// Whether a resource has something behind a prefix that consists of letters, digits and the given characters.
    private static func rest(of arn: ARN, behind prefix: String, allows others: StaticString) -> Bool {
        guard arn.resource.utf8.starts(with: prefix.utf8) else { return false }
        let rest = arn.resource.utf8.dropFirst(prefix.utf8.count)
        return !rest.isEmpty
            && rest.allSatisfy { byte in isAlphanumeric(byte) || others.withUTF8Buffer { $0.contains(byte) } }
    }
}
