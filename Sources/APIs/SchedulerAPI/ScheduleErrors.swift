import EventModel
import SansIO
import Scheduler

/// The errors of the service `scheduler` with their statuses (spec: control §5.1).
extension AWSErrorKind {
    static let scheduleNotFound = AWSErrorKind("ResourceNotFoundException", status: 404)
    static let scheduleConflict = AWSErrorKind("ConflictException", status: 409)
    static let scheduleQuota = AWSErrorKind("ServiceQuotaExceededException", status: 402)
    static let scheduleThrottled = AWSErrorKind("ThrottlingException", status: 429)
    static let scheduleFailure = AWSErrorKind("InternalServerException", status: 500, fault: .receiver)
    static let scheduleAccessDenied = AWSErrorKind("AccessDeniedException", status: 403)
}

extension AWSError {
    static let tooManyGroupTags = AWSError(
        .scheduleQuota,
        "A schedule group may have \(TagList.maximumTags) tags."
    )

    static func missingGroup(_ name: String) -> AWSError {
        AWSError(.scheduleNotFound, "Schedule group \(name) does not exist.")
    }

    static func invalidExpression(_ expression: String, reason: String) -> AWSError {
        var error = AWSError.validation("Invalid Schedule Expression \(expression).")
        error.reason = reason
        return error
    }

    static func unknownZone(_ name: String, reason: String? = nil) -> AWSError {
        var error = AWSError.validation("Invalid Schedule Expression Timezone \(name).")
        error.reason = reason
        return error
    }

    /// The wire form of a refusal of the driver.
    ///
    /// - Parameters:
    ///   - fault: the refusal.
    ///   - expression: the expression of the call, which the text of a faulty one repeats.
    init(_ fault: ScheduleFault, expression: String = "") {
        switch fault {
        case .noSuchSchedule(let name): self.init(.scheduleNotFound, "Schedule \(name) does not exist.")
        case .noSuchGroup(let name): self = .missingGroup(name)
        case .scheduleExists(let name): self.init(.scheduleConflict, "Schedule \(name) already exists.")
        case .groupExists(let name): self.init(.scheduleConflict, "Schedule group \(name) already exists.")
        case .groupIsDeleting(let name): self.init(.scheduleConflict, "Schedule group \(name) is being deleted.")
        case .defaultGroup: self.init(.validation, "The schedule group default cannot be created or deleted.")
        case .invalidExpression(let reason): self = .invalidExpression(expression, reason: reason)
        case .unknownZone(let name): self = .unknownZone(name)
        case .limit(let text): self.init(.scheduleQuota, text)
        case .changedMeanwhile:
            self.init(.scheduleConflict, "Another change of the schedule came first.")
        case .moving:
            self.init(.scheduleThrottled, "The account is moving to another cell. Try again in a moment.")
        case .store(let error) where error.code == .full || error.code == .conflict:
            self.init(.scheduleThrottled, "The change cannot be stored now: \(error.reason)")
        case .store(let error):
            self.init(.scheduleFailure, "The store could not read or write: \(error.reason)")
        }
    }
}

/// The patterns of the service's model (spec: control §5.1).
extension TextPattern {
    /// Names of schedules and groups.
    static let schedule = TextPattern("^[0-9a-zA-Z-_.]+$", name.matches)

    static let clientToken = TextPattern("^[a-zA-Z0-9-_]+$", statementID.matches)

    static let executionRole = TextPattern(#"^arn:aws(-[a-z]+)?:iam::\d{12}:role\/[\w+=,.@\/-]+$"#) { value in
        arn(value, of: "iam") { arn in
            arn.region.isEmpty && rest(of: arn, behind: "role/", allows: "+=,.@/-_")
        }
    }

    static let deadLetterQueue = TextPattern(#"^arn:aws(-[a-z]+)?:sqs:[a-z0-9\-]+:\d{12}:[a-zA-Z0-9\-_]+$"#) { value in
        arn(value, of: "sqs") { arn in !arn.region.isEmpty && rest(of: arn, behind: "", allows: "-_") }
    }

    static let kmsKeyARN = TextPattern(
        #"^arn:aws(-[a-z]+)?:kms:[a-z0-9\-]+:\d{12}:(key|alias)\/[0-9a-zA-Z-_]*$"#
    ) { value in
        arn(value, of: "kms") { arn in
            guard !arn.region.isEmpty else { return false }
            return arn.resource == "key/" || arn.resource == "alias/"
                || rest(of: arn, behind: "key/", allows: "-_") || rest(of: arn, behind: "alias/", allows: "-_")
        }
    }

    static let scheduleGroupARN = TextPattern(
        #"^arn:aws(-[a-z]+)?:scheduler:[a-z0-9\-]+:\d{12}:schedule-group\/[0-9a-zA-Z-_.]+$"#
    ) { value in
        arn(value, of: "scheduler") { arn in
            !arn.region.isEmpty && rest(of: arn, behind: "schedule-group/", allows: "-_.")
        }
    }

    /// Sources of events; those that begin with `aws.` belong to AWS.
    static let eventSource = TextPattern(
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
