import AWSWire
import Authorization
import EventModel
import Router
import Scheduler

/// Operations on schedules (spec: control §5.2).
extension ScheduleService {
    private static let place = "/schedules/{Name}"
    private static let group = WireMember("GroupName", as: "groupName")

    func addScheduleOperations() {
        add("CreateSchedule", RESTBinding("POST", Self.place)) { [unowned self] call, answer throws(AWSError) in
            try createSchedule(call, answer)
        }
        add("GetSchedule", RESTBinding("GET", Self.place, query: [Self.group])) {
            [unowned self] call, answer throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let address = try authorise(call, "scheduler:GetSchedule", on: address(call, &checker))
            driver.read(address) { [self] result in
                answer(result.mapError { AWSError($0) }.flatMap { describe($0, at: address, call) })
            }
        }
        add("UpdateSchedule", RESTBinding("PUT", Self.place)) { [unowned self] call, answer throws(AWSError) in
            try updateSchedule(call, answer)
        }
        let token = WireMember("ClientToken", as: "clientToken")
        add("DeleteSchedule", RESTBinding("DELETE", Self.place, query: [Self.group, token])) {
            [unowned self] call, answer throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let token = Self.token(&checker)
            let address = try authorise(call, "scheduler:DeleteSchedule", on: address(call, &checker))
            driver.delete(address, token: token) { result in answer(result.answer { [:] }) }
        }
        let selection = [
            WireMember("GroupName", as: "ScheduleGroup"), WireMember("NamePrefix"), WireMember("State"),
            WireMember("MaxResults", .literal), WireMember("NextToken"),
        ]
        add("ListSchedules", RESTBinding("GET", "/schedules", query: selection)) {
            [unowned self] call, answer throws(AWSError) in try listSchedules(call, answer)
        }
    }

    static func token(_ checker: inout ConstraintChecker) -> String? {
        checker.string("ClientToken", length: 1...64, pattern: .clientToken)
    }

    /// The schedule that a request names, once the checker has found nothing wrong.
    private func address(
        _ call: APICall,
        _ checker: inout ConstraintChecker
    ) throws(AWSError) -> Resolved<ScheduleAddress> {
        let name = checker.string("Name", required: true, length: 1...64, pattern: .schedule) ?? ""
        let group = checker.string("GroupName", length: 1...64, pattern: .schedule)
        try checker.finish()
        let address = ScheduleAddress(
            region: call.region,
            account: call.caller.account,
            group: group ?? ScheduleAddress.defaultGroup,
            name: name
        )
        return router.resources.schedule(address)
    }

    private func createSchedule(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let body = ScheduleBody(&checker, now: call.now)
        let token = Self.token(&checker)
        let address = try authorise(call, "scheduler:CreateSchedule", on: address(call, &checker))
        try authoriseRole(body.target, call, address)
        try body.check(zones, now: call.now)
        try check(body.target, of: address)
        let schedule = try sealed(body.schedule, at: address, replacing: nil, call)
        driver.create(schedule, at: address, token: token) { result in
            answer(result.answer(expression: body.schedule.expression) { ["ScheduleArn": .string(address.arn)] })
        }
    }

    private func updateSchedule(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let body = ScheduleBody(&checker, now: call.now)
        let token = Self.token(&checker)
        let address = try authorise(call, "scheduler:UpdateSchedule", on: address(call, &checker))
        try authoriseRole(body.target, call, address)
        try check(body.target, of: address)
        driver.read(address) { [self] result in
            let schedule: Schedule
            do throws(AWSError) {
                switch result {
                case .failure(let fault): throw AWSError(fault)
                // Clients repeat the start date of a schedule that runs already.
                case .success(let present):
                    try body.check(zones, now: call.now, known: present.start)
                    schedule = try sealed(body.schedule, at: address, replacing: present, call)
                }
            } catch {
                return answer(.failure(error))
            }
            driver.update(schedule, at: address, token: token) { result in
                answer(result.answer(expression: body.schedule.expression) { ["ScheduleArn": .string(address.arn)] })
            }
        }
    }

    /// Refuses unless the caller may pass the role, and the service may assume it for the group (spec: patterns §8.6).
    private func authoriseRole(_ target: JSONObject, _ call: APICall, _ address: ScheduleAddress) throws(AWSError) {
        guard let resolved = router.resources.role(target["RoleArn"]?.string ?? "", in: address.region) else {
            throw .validation("RoleArn is not the ARN of a role.")
        }
        let context = [("iam:PassedToService", [Self.principal]), ("iam:AssociatedResourceArn", [address.arn])]
        let role = try authorise(call, "iam:PassRole", on: resolved, context: context).description
        let verdict = router.decider.assume(
            role: role,
            of: address.account,
            by: Self.principal,
            for: address.groupARN
        )
        guard case .denied(let reason) = verdict else { return }
        let text = "The execution role you provide must allow AWS EventBridge Scheduler to assume the role."
        var error = AWSError.validation(text)
        error.reason = reason
        throw error
    }

    /// Refuses a target to which nothing can be delivered (spec: patterns §8.7).
    private func check(_ target: JSONObject, of address: ScheduleAddress) throws(AWSError) {
        do throws(TargetFault) {
            try router.checkScheduleTarget(target, of: address)
        } catch {
            switch error {
            case .invalid(let text), .unsupported(let text): throw .validation(text)
            }
        }
    }

    private func listSchedules(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        var selection = ScheduleDriver.Selection(region: call.region, account: call.caller.account)
        selection.group = checker.string("GroupName", length: 1...64, pattern: .schedule)
        selection.prefix = checker.string("NamePrefix", length: 1...64, pattern: .schedule)
        selection.isEnabled = checker.string("State", oneOf: ["ENABLED", "DISABLED"]).map { $0 == "ENABLED" }
        let page = try Page(&checker, limit: "MaxResults")
        try checker.finish()
        // The token names the last schedule of a page by its group and its name.
        let last = page.after?.split(separator: "/", omittingEmptySubsequences: false)
        guard last.map({ $0.count == 2 && $0.allSatisfy { TextPattern.schedule.matches(String($0)) } }) ?? true else {
            throw Page.foreignToken
        }
        try authorise(call, "scheduler:ListSchedules")
        if let name = selection.group { _ = try existingGroup(name, region: call.region, of: call.caller.account) }
        driver.list(selection, after: page.after, limit: page.limit) { result in
            answer(
                result.answer { page in
                    let list = page.schedules.map { address, schedule -> JSONValue in
                        var summary = schedule.summary(at: address)
                        let target: JSONObject = ["Arn": schedule.members["Target"]?.object?["Arn"] ?? ""]
                        summary.put("Target", JSONValue.object(target))
                        return .object(summary)
                    }
                    var output: JSONObject = ["Schedules": .array(list)]
                    output.put("NextToken", page.next.map(Page.token))
                    return output
                }
            )
        }
    }
}
