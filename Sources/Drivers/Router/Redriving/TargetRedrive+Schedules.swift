import Authorization
import EventModel
import Scheduler
import StorePorts

/// Dead letters of schedules. Their occurrences happen again, by today's definition of the schedule.
extension TargetRedrive {
    /// Reads the schedules of letters, by ARN. Those that are gone are left out.
    func readSchedules(of letters: [StoredLetter], completion: @escaping ([String: Schedule]) -> Void) {
        var found: [String: Schedule] = [:]
        var addresses: [ScheduleAddress] = []
        for arn in Set(letters.lazy.filter(\.isScheduled).map(\.rule)).sorted() {
            if let address = ScheduleAddress(arn: arn) { addresses.append(address) }
        }
        var open = addresses.count
        guard open > 0 else { return completion(found) }
        for address in addresses {
            context.schedules.read(address) { result in
                found[address.arn] = try? result.get()
                open -= 1
                if open == 0 { completion(found) }
            }
        }
    }

    func occurrence(
        of letter: StoredLetter
    ) -> Result<RepeatedDelivery, LetterFault> {
        let refuse = { (text: String) in Result<RepeatedDelivery, LetterFault>.failure(LetterFault(text: text)) }
        guard let schedule = schedules[letter.rule], let address = ScheduleAddress(arn: letter.rule) else {
            return refuse("the schedule does not exist any more")
        }
        guard schedule.isEnabled else { return refuse("the schedule is disabled") }
        // A second failure would lose the event.
        let obstacle: String? =
            obstaclesOfSchedules[letter.rule] ?? letterObstacle(of: schedule, at: address)
        obstaclesOfSchedules[letter.rule] = .some(obstacle)
        if let obstacle { return refuse(obstacle) }
        guard let execution = letter.execution else { return refuse("the letter does not tell its scheduled time") }
        var occurrence = Occurrence(
            address: address,
            schedule: schedule,
            time: execution.time,
            id: execution.id,
            delay: execution.delay
        )
        occurrence.isRedrive = true
        return .success(.occurrence(occurrence))
    }

    /// Why the dead-letter queue of a schedule would not take another letter; nil if it would.
    private func letterObstacle(of schedule: Schedule, at address: ScheduleAddress) -> String? {
        let definition = schedule.members["Target"]?.object ?? [:]
        let target = Target(key: 0, id: "schedule", arn: definition["Arn"]?.string ?? "", definition: definition)
        let rule = TargetRevision.rule(ofGroup: address.group)
        let revision = TargetRevision(bus: BusAddress(address), rule: rule, target: target)
        let prepared: RuleTarget = RuleTarget(revision, events: targets.kinds.events(of: revision.bus.account))
        if let text = obstacle(of: prepared, schedule: address.arn) { return text }
        let parameters: JSONObject = definition["EventBridgeParameters"]?.object ?? [:]
        let event: CausedEvents = CausedEvents(
            sources: [parameters["Source"]?.string ?? ""],
            detailTypes: [parameters["DetailType"]?.string ?? ""],
            isFromRule: false
        )
        return refusal(of: event, to: prepared)
    }

    /// Lets occurrences happen again, and removes the letters of those that are durable.
    func runOccurrences(
        _ page: LetterPage,
        removing remove: @escaping Removal,
        completion: @escaping LetterPage.Completion
    ) {
        guard !occurrences.isEmpty else { return completion(.success(page)) }
        scheduleRunner.run(occurrences.map(\.occurrence)) { [self] outcomes, release in
            var page = page
            var taken: [MessageKey] = []
            for ((_, letter), outcome) in zip(occurrences, outcomes) {
                switch outcome {
                case .taken:
                    taken.append(letter.key)
                    page.add(letter)
                case .later(let reason), .refused(let reason): page.add(letter, obstacle: reason)
                }
            }
            release()
            remove(taken, page, completion)
        }
    }
}

extension ScheduleAddress {
    /// Reads the ARN of a schedule; nil for any other text.
    init?(arn text: String) {
        guard let arn = ARN(text), arn.service == "scheduler", let account = AccountID(arn.account) else { return nil }
        let parts = arn.resource.split(separator: "/").map(String.init)
        guard parts.count == 3, parts[0] == "schedule" else { return nil }
        self.init(region: arn.region, account: account, group: parts[1], name: parts[2])
    }
}
