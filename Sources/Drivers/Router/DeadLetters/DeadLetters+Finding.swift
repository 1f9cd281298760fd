import EventModel
import EventTransform

/// The way from a dead letter back to its target.
extension DeadLetters {
    /// The delivery that a letter leads to by today's rules, or why there is none.
    ///
    /// The target is the one with the same id in the same rule, so a corrected ARN counts. Letters of versions that kept no
    /// delivery lead to the target with the same ARN.
    func delivery(of letter: StoredLetter, _ work: inout LetterWork) -> Result<RepeatedDelivery, LetterFault> {
        if letter.isScheduled { return occurrence(of: letter, &work) }
        let refuse = { (text: String) in Result<RepeatedDelivery, LetterFault>.failure(LetterFault(text: text)) }
        let state = context.catalog.state
        guard let (bus, name) = BusAddress.rule(arn: letter.rule), state.accounts.contains(bus.account) else {
            return refuse("this cell does not host the account of the rule")
        }
        guard let rule = try? state.existingRule(name, on: bus) else {
            return refuse("the rule does not exist any more")
        }
        let found = rule.targets.first { target in
            letter.kept.map { $0.targetID == target.id } ?? (target.arn == letter.target)
        }
        guard let found else { return refuse("the rule does not have the target any more") }
        guard !state.paused.contains(bus.account) else { return refuse("the account of the rule is moving") }
        guard let target = targets.target(found.key)?.target else {
            return refuse("the target's definition cannot be read")
        }
        // A second failure would lose the event.
        let obstacle: String? = work.obstacles[found.key] ?? targets.deadLetterObstacle(of: target)
        work.obstacles[found.key] = .some(obstacle)
        if let obstacle { return refuse(obstacle) }
        let event: [UInt8]
        if let kept = letter.kept {
            event = kept.stored(hasInputForm: target.input != .event)
        } else if let envelope = letter.event {
            event = StoredEvent(envelope: envelope).encoded
        } else {
            return refuse("an earlier version wrote the letter without its event: send the payload yourself")
        }
        return .success(.event(event, target: found.key, bus: bus))
    }
}

extension BusAddress {
    /// The bus and the name in the ARN of a rule; nil for any other text.
    package static func rule(arn text: String) -> (bus: BusAddress, rule: String)? {
        guard let arn = ARN(text), arn.service == "events", let account = AccountID(arn.account),
            arn.resource.hasPrefix("rule/")
        else { return nil }
        let path = arn.resource.dropFirst("rule/".count)
        let rule = path.split(separator: "/").last.map(String.init) ?? ""
        let bus = path.dropLast(rule.count + 1)
        let name = bus.isEmpty ? BusAddress.defaultName : String(bus)
        return (BusAddress(region: arn.region, account: account, name: name), rule)
    }
}
