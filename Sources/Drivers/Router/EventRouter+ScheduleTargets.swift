import Authorization
import EventModel
import Scheduler

/// Checks of the targets of schedules.
extension EventRouter {
    /// Checks `Target` of CreateSchedule and UpdateSchedule (spec: control §5, patterns §8.7).
    ///
    /// - Parameters:
    ///   - definition: the target as given, with valid types and lengths.
    ///   - address: the schedule.
    /// - Throws: ``TargetFault`` with the text for the client.
    public func checkScheduleTarget(_ definition: JSONObject, of address: ScheduleAddress) throws(TargetFault) {
        guard let arn = definition["Arn"]?.string.flatMap(ARN.ofResource) else { throw .malformedARN }
        guard let entry = targets.kinds.entry(for: arn) else {
            throw .unsupported("Busbar cannot call \(arn) yet.")
        }
        let request = TargetRequest(definition: definition, id: "schedule", arn: arn, bus: BusAddress(address))
        let resource = try entry.kind.scheduledResource(of: request)
        if let gap = entry.missingConfiguration(resource, address.account) { throw .invalid(gap) }
        if !entry.kind.isExternal, let operation = OperationName(arn), let text = operations?.refusal(of: operation) {
            throw .invalid(text)
        }
        try entry.kind.checkScheduled(request)
        for field in ["EventBridgePutEventsV2Parameters", "EventBridgePutRawEventsParameters"] {
            guard definition[field]?.object == nil || RetainedBusARN(arn) != nil else {
                throw .invalid("\(field) is only for a retained event bus.")
            }
        }
        if let input = definition["Input"]?.string {
            try Self.checkInput(input, as: entry.kind.scheduledInput(for: arn), for: arn)
        }
        if let letters = definition["DeadLetterConfig"]?.object?["Arn"]?.string {
            guard let queue = ARN.ofResource(letters), queue.service == "sqs", AccountID(queue.account) != nil,
                queue.region == address.region, !queue.resource.hasSuffix(".fifo")
            else {
                throw .invalid("DeadLetterConfig.Arn must be the ARN of a standard queue in the schedule's region.")
            }
        }
        guard let role = definition["RoleArn"]?.string else { return }
        let service = ServicePrincipal.scheduler
        let verdict = decider.assume(
            role: role,
            of: address.account,
            by: service,
            for: address.groupARN,
            work: context.work(of: address.account)
        )
        guard verdict.isAllowed else {
            throw .invalid("The execution role you provide must allow AWS EventBridge Scheduler to assume the role.")
        }
    }

    /// Refuses an `Input` that is no JSON although the target takes nothing else.
    private static func checkInput(_ input: String, as format: InputFormat, for arn: ARN) throws(TargetFault) {
        guard format != .text else { return }
        let value: JSONValue
        do throws(JSONError) {
            value = try JSONValue(parsing: Array(StoredOccurrence.example(Array(input.utf8)[...])))
        } catch {
            throw .invalid("JSON syntax error in input for the target: \(error)")
        }
        guard value.object == nil, format == .jsonObject else { return }
        throw .invalid("The input for the target must be a JSON object: \(arn)")
    }
}
