import EventModel
import Queues
import Router
import SansIO
import StorePorts

/// The producers and consumers.
extension ForwardingWorkload {
    /// A queue of a node.
    enum Queue: String, CaseIterable {
        /// Events from other cells on the cell's own bus.
        case received
        /// Events on the bus for roles.
        case roled
        /// Events on the wanderer's bus while the cell hosted it.
        case wandered
        /// Dead letters of the cell's own rules.
        case letters

        func owner(_ cell: Int, in plan: CellPlan) -> Int { self == .wandered ? plan.wanderer : cell }

        func key(_ cell: Int, in plan: CellPlan) -> QueueKey {
            QueueKey(region: CellPlan.region, account: CellPlan.account(owner(cell, in: plan)), name: rawValue)
        }

        func arn(_ cell: Int, in plan: CellPlan) -> String {
            CellPlan.queueARN(owner(cell, in: plan), rawValue)
        }

        /// The bus whose rule fills it; nil for dead letters.
        func bus(_ cell: Int, in plan: CellPlan) -> BusAddress? {
            switch self {
            case .received: CellPlan.bus(cell)
            case .roled: CellPlan.bus(cell, "roles")
            case .wandered: CellPlan.bus(plan.wanderer)
            case .letters: nil
            }
        }
    }

    func scheduleBurst(_ cell: Int) {
        let mean = Double(interval.milliseconds)
        world.after(.milliseconds(Int64(generator.exponential(mean: mean)) + 1)) { [self] in
            if isActive { burst(cell) }
            scheduleBurst(cell)
        }
    }

    /// Puts 1 to 20 events to one node of a cell, rarely three times as many, and sometimes one to a remote bus.
    private func burst(_ cell: Int) {
        let sites = sites(of: cell).filter { serving($0) != nil }
        guard let site = generator.pick(sites) else { return }
        var count = (1 + generator.below(20)) * (generator.chance(0.05) ? 3 : 1)
        while count > 0 {
            put(min(10, count), on: site)
            count -= 10
        }
        guard generator.chance(0.5) else { return }
        putToRemoteBus(generator.chance(0.5) ? .direct : .trespass, on: site)
    }

    private func choose() -> [Route] {
        let routes: [Route] = [.next, .next, .next, .stranger, .stranger, .role, .impostor, .wanderer, .wanderer]
        guard let first = generator.pick(routes), let second = generator.pick(routes) else { return [.next] }
        // Both routes would end at the same bus, so the checker could not tell them apart.
        let isAmbiguous = Set([first, second]) == [.role, .impostor] || first == second
        return isAmbiguous || generator.chance(0.5) ? [first] : [first, second]
    }

    private func entry(_ event: ForwardingRecord.Event, _ routes: [Route], bus: String? = nil) -> PutEventsEntry {
        let names = routes.map { "\"\($0.rawValue)\"" }.joined(separator: ",")
        let detail = #"{"to":[\#(names)],"cell":\#(event.cell),"number":\#(event.number)}"#
        return PutEventsEntry(source: "simulation", detailType: "T", detail: Array(detail.utf8), bus: bus)
    }

    private func putter(_ site: Int) -> EventPutter { machines[site].putter(of: plan.sites[site].cell) }

    private func put(_ count: Int, on site: Int) {
        guard let router = serving(site)?.router else { return }
        var events: [ForwardingRecord.Event] = []
        var entries: [PutEventsEntry] = []
        for _ in 0..<count {
            let routes = choose()
            let event = record.put(on: plan.sites[site].cell, routes: routes, at: world.time)
            events.append(event)
            entries.append(entry(event, routes))
        }
        router.putEvents(entries, by: putter(site)) { [self] result in
            guard case .success(let results) = result else { return }
            for (event, result) in zip(events, results) {
                if case .accepted = result { record.acknowledge(event) } else { record.refuse() }
            }
        }
    }

    /// Puts one event to a bus of another cell.
    private func putToRemoteBus(_ route: Route, on site: Int) {
        guard let router = serving(site)?.router else { return }
        let cell = plan.sites[site].cell
        let event = record.put(on: cell, routes: [route], at: world.time)
        let bus = route.destination(from: cell, in: plan).arn
        router.putEvents([entry(event, [route], bus: bus)], by: putter(site)) { [self] result in
            switch result {
            case .success(let results):
                if case .accepted? = results.first { record.acknowledge(event) } else { record.refuse() }
            case .failure(.denied): check("NO_PERMISSIONS", event, route, endedAt: site)
            case .failure: record.refuse()
            }
        }
    }

    /// Consumes messages like a real consumer: it receives, records and deletes them.
    func consume(_ site: Int) {
        world.after(.seconds(5)) { [self] in
            if let node = serving(site) {
                let isHost = plan.hosts.contains(plan.sites[site].cell)
                for queue in Queue.allCases where queue != .wandered || isHost {
                    consume(site, node, queue)
                }
                for queue in node.router.filledKeptQueues { collectKeptLetters(from: queue, site, node) }
            }
            consume(site)
        }
    }

    private func consume(_ site: Int, _ node: ForwardingNode, _ queue: Queue) {
        let key = queue.key(plan.sites[site].cell, in: plan)
        let request = QueueReceive(limit: 10, visibilityTimeout: .seconds(30), wait: .zero)
        _ = node.router.queues.receive(request, from: key) { [self, weak node] result in
            guard case .success(let messages) = result, !messages.isEmpty, let node else { return }
            for message in messages { note(message, site, queue) }
            node.router.queues.delete(messages.map(\.key), from: key) { _ in }
            consume(site, node, queue)
        }
    }

    /// Some routes are never allowed, so their letters are checked and removed like those of a dead-letter queue.
    private func collectKeptLetters(from queue: QueueKey, _ site: Int, _ node: ForwardingNode) {
        let cell: Int = plan.sites[site].cell
        let isExpected: Bool = !plan.hasLetters(cell) && queue.account == CellPlan.account(cell)
        node.router.queues.look(into: queue, after: nil, limit: 1_000, bytes: 1 << 20) { [self, weak node] result in
            guard case .success(let letters) = result, !letters.isEmpty, let node else { return }
            for letter in letters {
                guard isExpected, let content = letter.content, let event = Self.event(in: content.body),
                    event.cell == cell
                else {
                    let code: String = letter.content?.text("ERROR_CODE") ?? "no code"
                    record.found("\(machines[site].name) kept an unexpected letter in \(queue): \(code)")
                    continue
                }
                noteLetter(content, key: letter.key, event, site)
            }
            node.router.queues.remove(letters.map(\.key), from: queue, receivers: letters.receivers) { [weak node] _ in
                // As a purge does. Otherwise, the health records show the letters until their next review.
                node?.router.context.noteChange(ofLettersIn: queue, lost: 0)
            }
        }
    }

    private func place(of queue: Queue, at site: Int) -> Int {
        site * Queue.allCases.count + (Queue.allCases.firstIndex(of: queue) ?? 0)
    }

    private func note(_ message: ReceivedQueueMessage, _ site: Int, _ queue: Queue) {
        let name = "a message of \(queue) at \(machines[site].name)"
        guard let event = Self.event(in: message.content.body), let routes = record.routes(of: event) else {
            return record.found("\(name) belongs to no event")
        }
        guard let bus = queue.bus(plan.sites[site].cell, in: plan) else {
            return noteLetter(message.content, key: message.key, event, site)
        }
        guard let route = routes.first(where: { $0.destination(from: event.cell, in: plan) == bus }) else {
            return record.found("\(name) is \(record.name(event)), which has no route to this queue")
        }
        record.saw(event, route, in: place(of: queue, at: site), key: message.key)
    }

    private func noteLetter(
        _ letter: QueueMessageContent,
        key: MessageKey,
        _ event: ForwardingRecord.Event,
        _ site: Int
    ) {
        guard let route = letter.text("RULE_ARN").flatMap(Self.route(ofRule:)) else {
            return record.found("a dead letter of \(record.name(event)) names no rule")
        }
        let isKept: Bool = !plan.hasLetters(plan.sites[site].cell)
        guard record.sawLetter(event, route, in: place(of: .letters, at: site), key: key, isKept: isKept) else {
            return
        }
        check(letter.text("ERROR_CODE") ?? "", event, route, endedAt: site)
    }
}

extension QueueMessageContent {
    /// The text of an attribute; nil if there is none.
    func text(_ name: String) -> String? {
        guard case .text(let text)? = attributes.first(where: { $0.name == name })?.value else { return nil }
        return text
    }
}
