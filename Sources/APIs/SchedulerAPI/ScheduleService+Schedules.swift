import AWSWire
import Authorization
import EventModel
import KeyManagement
import Router
import Scheduler

/// Operations on schedules (spec: control §5.2).
extension ScheduleService {
    private static let place = "/schedules/{Name}"
    private typealias Definition = Request<ScheduleAddress, (body: ScheduleBody, token: String?)>

    var scheduleOperations: [DeclaredOperation] {
        let (group, token) = (WireMember("GroupName", as: "groupName"), WireMember("ClientToken", as: "clientToken"))
        let reading = RESTBinding("GET", Self.place, query: [group])
        let deletion = RESTBinding("DELETE", Self.place, query: [group, token])
        let selection = [
            WireMember("GroupName", as: "ScheduleGroup"), WireMember("NamePrefix"), WireMember("State"),
            WireMember("MaxResults", .literal), WireMember("NextToken"),
        ]
        let listing = RESTBinding("GET", "/schedules", query: selection)
        // One batch of changes is written while the next one gathers.
        let writes: Int = 512
        return [
            definition("CreateSchedule", "POST").limited(calls: writes, bytes: 16 << 10).run(createSchedule),
            definition("UpdateSchedule", "PUT").checking(CausedAction.ofTargets).limited(calls: writes, bytes: 16 << 10)
                .run(updateSchedule),
            AWSOperation("GetSchedule", on: schedule, audit: .read, rest: reading).run { [self] request, answer in
                driver.read(request.address) { [self] result in
                    answer(result.mapError { AWSError($0) }.flatMap { describe($0, at: request.address, request.call) })
                }
            },
            AWSOperation(
                "DeleteSchedule",
                on: schedule,
                audit: .change("Name GroupName"),
                rest: deletion,
                decode: Self.token
            )
            .limited(calls: writes, bytes: 16 << 10)
            .run { [self] request, answer in
                driver.delete(request.address, token: request.fields) { answer($0.answer { [:] }) }
            },
            AWSOperation("ListSchedules", on: .account, audit: .read, rest: listing, decode: Self.selection)
                .limited(calls: 4, bytes: 8 << 20).run(listSchedules),
        ]
    }

    private func definition(_ name: String, _ method: String)
        -> AWSOperation<ScheduleAddress, (body: ScheduleBody, token: String?)>
    {
        let audited: AuditMembers = """
            Name GroupName ScheduleExpression ScheduleExpressionTimezone StartDate EndDate Description State KmsKeyArn \
            FlexibleTimeWindow ActionAfterCompletion Target.Arn Target.RoleArn -Target.Input Target.DeadLetterConfig \
            Target.RetryPolicy Target.SqsParameters Target.EventBridgeParameters Target.KinesisParameters
            """
        return AWSOperation(name, on: schedule, audit: .change(audited), rest: RESTBinding(method, Self.place)) {
            [router] in (ScheduleBody(&$0, now: router.now), Self.token(&$0))
        }
        .checking { [zones] request throws(AWSError) in try request.fields.body.check(zones) }
        .passing(roleUser) { [router] request in
            let role: String = request.fields.body.target["RoleArn"]?.string ?? ""
            // Whether an update passes a placeholder anew depends on the stored schedule.
            return method == "PUT" && router.decider.isPlaceholder(role, in: request.address.account) ? [] : [role]
        }
        .ignoring([
            .targetParameters("Target.EcsParameters"), .targetParameters("Target.SageMakerPipelineParameters"),
            .targetParameters("Target.EventBridgeParameters") { $0.service == "events" },
            .targetParameters("Target.KinesisParameters") { $0.service == "kinesis" },
            .targetParameters("Target.SqsParameters") { $0.service == "sqs" || $0.service == "sns" },
        ])
    }

    private var roleUser: RoleUser<ScheduleAddress> {
        // The service assumes the role for the group (spec: patterns §8.6).
        RoleUser<ScheduleAddress>("scheduler.amazonaws.com", resolve: router.resources.role) {
            ($0.arn, $0.groupARN)
        } refusal: { _, reason in
            let text = "The execution role you provide must allow AWS EventBridge Scheduler to assume the role."
            var error = AWSError.validation(reason == nil ? "RoleArn is not the ARN of a role." : text)
            error.reason = reason
            return error
        }
    }

    /// Checks an update with a placeholder role. One that stays is not passed anew, so the caller is checked for what it will do.
    private func checkPlaceholder(of request: Definition, replacing former: JSONObject) throws(AWSError) {
        let target: JSONObject = request.fields.body.target
        let address: ScheduleAddress = request.address
        guard let role = target["RoleArn"]?.string, router.decider.isPlaceholder(role, in: address.account) else {
            return
        }
        let arn: String = target["Arn"]?.string ?? ""
        // The input of a universal target can name any resource.
        let isUniversal: Bool = ARN(arn).flatMap(OperationName.init) != nil
        let isOnlyStopped: Bool = target == former && request.call.input["State"] == "DISABLED"
        guard !isOnlyStopped else { return }
        guard former["RoleArn"]?.string == role, !isUniversal else { return try roleUser.check(role, request) }
        func ends(_ target: JSONObject) -> [String] {
            [target["Arn"]?.string, target["DeadLetterConfig"]?.object?["Arn"]?.string].compactMap(\.self)
        }
        for end in ends(target) {
            guard let action = router.targets.kinds.deliveryAction(to: end) else { continue }
            let found: PolicyResource = router.resources.resource(
                named: end,
                caller: address.account,
                region: address.region
            )
            let resource: PolicyResource = router.isInAnotherCell(end) ? found.inRemoteCell : found
            var caused: CausedAction = CausedAction(action, on: resource, for: address.groupARN)
            if action == Initiator.action { caused.events = [CausedEvents(ofScheduled: target)] }
            try request.access.requireCausing(
                caused.usingKey(to: .send, in: router.keys),
                isNewForPlaceholder: !ends(former).contains(end)
            )
        }
    }

    static func token(_ checker: inout ConstraintChecker) -> String? {
        checker.string("ClientToken", length: 1...64, pattern: .clientToken)
    }

    private var schedule: Resolver<ScheduleAddress> {
        Resolver(["schedule"]) { input in
            let name = input.string("Name", required: true, length: 1...64, pattern: .schedule) ?? ""
            return (name, input.string("GroupName", length: 1...64, pattern: .schedule) ?? ScheduleAddress.defaultGroup)
        } resolve: { [router] names, call in
            router.resources.schedule(
                ScheduleAddress(region: call.region, account: call.caller.account, group: names.1, name: names.0)
            )
        }
    }

    private func createSchedule(_ request: Definition, _ answer: @escaping Respond) throws(AWSError) {
        let (call, address, (body, token)) = (request.call, request.address, request.fields)
        try body.checkStart(now: call.now)
        try check(body.target, of: address)
        let schedule = try sealed(body.schedule, at: address, replacing: nil, call)
        driver.create(schedule, at: address, token: token) { result in
            answer(result.answer(expression: body.schedule.expression) { ["ScheduleArn": .string(address.arn)] })
        }
    }

    private func updateSchedule(_ request: Definition, _ answer: @escaping Respond) throws(AWSError) {
        let (call, address, (body, token)) = (request.call, request.address, request.fields)
        try check(body.target, of: address)
        driver.read(address) { [self] result in
            let schedule: Schedule
            do throws(AWSError) {
                switch result {
                case .failure(let fault): throw AWSError(fault)
                // Clients repeat the start date of a schedule that runs already.
                case .success(let present):
                    try checkPlaceholder(of: request, replacing: present.members["Target"]?.object ?? [:])
                    try body.checkStart(now: call.now, known: present.start)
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

    private typealias Selection = (group: String?, prefix: String?, state: String?, page: Page)

    private static func selection(_ checker: inout ConstraintChecker) throws(AWSError) -> Selection {
        let group = checker.string("GroupName", length: 1...64, pattern: .schedule)
        let prefix = checker.string("NamePrefix", length: 1...64, pattern: .schedule)
        let state = checker.string("State", oneOf: ["ENABLED", "DISABLED"])
        let page = try Page(&checker, pages)
        try checker.finish()
        // The token names the last schedule of a page by its group and its name.
        let last = page.after?.split(separator: "/", omittingEmptySubsequences: false)
        guard last.map({ $0.count == 2 && $0.allSatisfy { TextPattern.schedule.matches(String($0)) } }) ?? true else {
            throw pages.foreignToken
        }
        return (group, prefix, state, page)
    }

    private func listSchedules(_ request: Request<AccountID, Selection>, _ answer: @escaping Respond) throws(AWSError) {
        let (call, (group, prefix, state, page)) = (request.call, request.fields)
        var selection = ScheduleDriver.Selection(region: call.region, account: request.address)
        (selection.group, selection.prefix, selection.isEnabled) = (group, prefix, state.map { $0 == "ENABLED" })
        if let group, driver.group(group, region: call.region, account: request.address) == nil {
            throw .missingGroup(group)
        }
        driver.list(selection, after: page.after, limit: page.limit) { result in
            answer(
                result.answer { found in
                    let list = found.schedules.map { address, schedule -> JSONValue in
                        var summary = schedule.summary(at: address)
                        let target: JSONObject = ["Arn": schedule.members["Target"]?.object?["Arn"] ?? ""]
                        summary.put("Target", JSONValue.object(target))
                        return .object(summary)
                    }
                    return page.output("Schedules", list, continuingAfter: found.next)
                }
            )
        }
    }
}
