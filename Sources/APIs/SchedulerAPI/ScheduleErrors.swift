import AWSWire
import Scheduler
import StorePorts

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

extension TextPattern {
    /// Names of schedules and groups.
    static let schedule = TextPattern("^[0-9a-zA-Z-_.]+$", name.matches)

    static let clientToken = TextPattern("^[a-zA-Z0-9-_]+$", statementID.matches)
}
