import AWSWire
import EventModel
import KeyManagement
import Router
import Scheduler
import StorePorts

/// The key of a schedule encrypts the `Input` of its target (spec: kms §4).
extension ScheduleService {
    /// The schedule of a request in its stored form.
    func sealed(_ schedule: Schedule, at address: ScheduleAddress, replacing former: Schedule?, _ call: APICall)
        throws(AWSError) -> Schedule
    {
        let (scope, user) = (KeyScope.schedule(address.arn), call.keyUser)
        let identifier = schedule.members["KmsKeyArn"]?.string ?? ""
        let request = KeyRequest(identifier, former: former?.members["KmsKeyArn"]?.string, for: scope, by: user)
        let chosen: String?
        do throws(KeyFault) {
            chosen = try router.keys.choose(
                request,
                current: former?.boundKey,
                account: address.account,
                region: address.region
            )
        } catch {
            throw Self.error(error)
        }
        guard let key = chosen else { return schedule }
        if let fault = router.keys.fault(of: key, .send, for: scope, by: user) { throw Self.error(fault) }
        let input = schedule.input.flatMap { router.keys.sealField($0, of: address.arn, under: key) }
        guard input != nil || schedule.input == nil else {
            throw AWSError(.scheduleFailure, "The Input cannot be encrypted.")
        }
        var sealed = schedule
        sealed.bind(to: key, sealedInput: input)
        return sealed
    }

    /// The response of GetSchedule. It has no `Input` once the key is deleted.
    func describe(_ schedule: Schedule, at address: ScheduleAddress, _ call: APICall) -> APIResult {
        var schedule = schedule
        if let key = schedule.boundKey, let input = schedule.input {
            let user = call.keyUser
            if let fault = router.keys.fault(of: key, .receive, for: .schedule(address.arn), by: user), !fault.isFinal {
                return .failure(Self.error(fault))
            }
            schedule.input = router.keys.openField(input.utf8, of: address.arn, under: key)
        }
        return .success(schedule.description(at: address))
    }

    private static func error(_ fault: KeyFault) -> AWSError {
        if case .denied = fault.reason {
            AWSError(.scheduleAccessDenied, fault.detail)
        } else {
            .validation(fault.detail)
        }
    }
}
