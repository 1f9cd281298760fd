import Delivery
import SansIO

/// What a question looks for in a block of the history.
package struct HistoryQuestion {
    /// The numbers of event ids, and of buses for changes of rules.
    package var fingerprints: Set<UInt64> = []
    /// The sequences of events, for facts that have no number of the id.
    package var sequences: Set<UInt64> = []

    package init(fingerprints: Set<UInt64> = [], sequences: Set<UInt64> = []) {
        self.fingerprints = fingerprints
        self.sequences = sequences
    }

    package var keys: Set<UInt32> {
        Set(fingerprints.map { HistoryKey.key($0) }).union(sequences.map(HistoryKey.key(ofSequence:)))
    }

    /// The facts of a block that answer the question, in their order.
    package func facts(in block: [UInt8]) -> [HistoryFact] {
        block.withUnsafeBytes { bytes in
            var reader = HistoryReader(bytes)
            var names: [String] = []
            var arrivals = ArrivalReader()
            var found: [HistoryFact] = []
            while let kind = reader.next() {
                switch kind {
                case .name: names.append(reader.text() ?? "")
                case .event:
                    let event = arrivals.next(&reader, names) { fingerprint, _ in fingerprints.contains(fingerprint) }
                    if let event { found.append(.event(event)) }
                default: read(kind, &reader, names, &found)
                }
            }
            return found
        }
    }

    private func read(
        _ kind: HistoryFact.Kind,
        _ reader: inout HistoryReader,
        _ names: [String],
        _ found: inout [HistoryFact]
    ) {
        let name = { (reader: inout HistoryReader) -> String? in reader.name(among: names) }
        switch kind {
        case .name, .event: break
        case .refused:
            guard let fingerprint = reader.fixed(), fingerprints.contains(fingerprint) else { return }
            guard let at = reader.time(), let bus = name(&reader), let sender = name(&reader),
                let reason = reader.number().flatMap({ HistoryFact.Refusal.Reason(rawValue: UInt8(clamping: $0)) })
            else { return }
            let refusal = HistoryFact.Refusal(
                at: at,
                bus: bus,
                sender: sender,
                reason: reason,
                excerpt: reader.rest()
            )
            found.append(.refused(refusal))
        case .delivered:
            guard let target = name(&reader).flatMap(HistoryFact.Place.init), let began = reader.time(),
                let duration = reader.number()
            else { return }
            reader.visitDeliveries(namesTargets: false) { sequence, _ in
                guard sequences.contains(sequence) else { return }
                let attempt = HistoryFact.Attempt(
                    sequence: sequence,
                    target: target,
                    acceptedAt: began,
                    began: began,
                    milliseconds: Int64(clamping: duration),
                    number: 0
                )
                found.append(.attempt(attempt))
            }
        case .renamed: readRenaming(&reader, name, &found)
        case .enqueued: readEnqueuing(&reader, name, &found)
        case .failed: readFailure(&reader, name, &found)
        case .ended:
            guard let sequence = wants(&reader), let end = HistoryFact.End(of: sequence, &reader, names) else { return }
            found.append(.ended(end))
        case .repeated:
            guard let sequence = wants(&reader), let target = name(&reader).flatMap(HistoryFact.Place.init),
                let at = reader.time()
            else { return }
            var former: HistoryFact.Delivery?
            if let sequence = reader.number(), let target = reader.number() {
                former = HistoryFact.Delivery(sequence: sequence, target: target)
            }
            found.append(.repeated(.init(sequence: sequence, former: former, target: target, at: at)))
        case .postponed:
            guard let sequence = reader.number(), sequences.contains(sequence), let target = reader.number(),
                let due = reader.time()
            else { return }
            found.append(.postponed(sequence: sequence, target: target, due: due))
        case .received, .deleted, .removed, .receivedTooOften, .moved, .polled:
            readConsumption(kind, &reader, names, name, &found)
        case .ruleChanged:
            guard let bus = reader.fixed(), fingerprints.contains(bus), let address = name(&reader),
                let rule = reader.text(), let at = reader.time()
            else { return }
            found.append(.ruleChanged(.init(bus: address, name: rule, at: at, former: reader.rest())))
        }
    }

    /// The sequence of a delivery whose facts are asked for. They have the number of the event's id.
    private func wants(_ reader: inout HistoryReader) -> UInt64? {
        guard let fingerprint = reader.fixed(), let sequence = reader.number() else { return nil }
        return fingerprints.contains(fingerprint) ? sequence : nil
    }

    private func readRenaming(
        _ reader: inout HistoryReader,
        _ name: (inout HistoryReader) -> String?,
        _ found: inout [HistoryFact]
    ) {
        guard let former = reader.fixed(), fingerprints.contains(former), let at = reader.time(),
            let bus = name(&reader), let sender = name(&reader), let id = reader.text()
        else { return }
        found.append(.renamed(.init(at: at, bus: bus, sender: sender, id: id)))
    }

    private func readEnqueuing(
        _ reader: inout HistoryReader,
        _ name: (inout HistoryReader) -> String?,
        _ found: inout [HistoryFact]
    ) {
        guard let id = reader.fixed(), fingerprints.contains(id), let at = reader.time(), let queue = name(&reader),
            let sender = name(&reader), let major = reader.number(), let minor = reader.number()
        else { return }
        let message = HistoryFact.Delivery(sequence: major, target: minor)
        found.append(.enqueued(.init(at: at, queue: queue, sender: sender, message: message)))
    }

    private func readFailure(
        _ reader: inout HistoryReader,
        _ name: (inout HistoryReader) -> String?,
        _ found: inout [HistoryFact]
    ) {
        guard let sequence = wants(&reader), let target = name(&reader).flatMap(HistoryFact.Place.init),
            let acceptedAt = reader.time(), let began = reader.time(), let duration = reader.number(),
            let number = reader.number(), let code = name(&reader), let message = name(&reader)
        else { return }
        let attempt = HistoryFact.Attempt(
            sequence: sequence,
            target: target,
            acceptedAt: acceptedAt,
            began: began,
            milliseconds: Int64(clamping: duration),
            number: Int(clamping: number),
            code: code.isEmpty ? nil : code,
            message: code.isEmpty ? QuotingText(plain: "") : QuotingText(message, code: code)
        )
        found.append(.attempt(attempt))
    }

    private func readConsumption(
        _ kind: HistoryFact.Kind,
        _ reader: inout HistoryReader,
        _ names: [String],
        _ name: (inout HistoryReader) -> String?,
        _ found: inout [HistoryFact]
    ) {
        guard let queue = name(&reader), let at = reader.time(), let next = reader.number() else { return }
        let hasNext = kind == .receivedTooOften || kind == .moved || kind == .polled
        reader.visitDeliveries(namesTargets: true) { sequence, target in
            guard sequences.contains(sequence) else { return }
            let one = HistoryFact.Consumption(
                sequence: sequence,
                target: target,
                kind: kind,
                queue: queue,
                next: hasNext && next < UInt64(names.count) ? names[Int(next)] : nil,
                at: at
            )
            found.append(.consumed(one))
        }
    }
}

extension HistoryFact.End {
    /// Reads what follows the sequence.
    init?(of sequence: UInt64, _ reader: inout HistoryReader, _ names: [String]) {
        guard let target = reader.name(among: names).flatMap(HistoryFact.Place.init),
            let acceptedAt = reader.time(), let at = reader.time(),
            let kind = reader.number().flatMap({ Kind(rawValue: UInt8(clamping: $0)) }),
            let reason = reader.name(among: names), let failure = reader.name(among: names)
        else { return nil }
        self.init(
            sequence: sequence,
            target: target,
            acceptedAt: acceptedAt,
            at: at,
            kind: kind,
            reason: reason,
            failure: QuotingText(failure, code: String(failure.prefix { $0 != ":" }))
        )
    }
}

/// Reads the events of a block, which say only what differs from the one before.
struct ArrivalReader {
    private var sequence: UInt64 = 0
    private var at = Timestamp.zero
    private var bus = 0
    private var sender = 0
    private var targets: [UInt64] = []

    mutating func next(
        _ reader: inout HistoryReader,
        _ names: [String],
        where isWanted: (_ fingerprint: UInt64, _ bus: Int) -> Bool
    ) -> HistoryFact.Event? {
        guard let fingerprint = reader.fixed(), let flags = reader.number() else { return nil }
        if flags & HistoryFact.Event.isLikeLast == 0 {
            guard let at = reader.time(), let bus = reader.number(), let sender = reader.number(),
                let count = reader.number()
            else { return nil }
            (self.at, self.bus, self.sender) = (at, Int(clamping: bus), Int(clamping: sender))
            targets = []
            for _ in 0..<count { if let target = reader.number() { targets.append(target) } else { return nil } }
        }
        if !targets.isEmpty {
            guard let step = reader.signed() else { return nil }
            sequence = sequence &+ UInt64(bitPattern: step)
        }
        guard bus < names.count, sender < names.count, isWanted(fingerprint, bus) else { return nil }
        return HistoryFact.Event(
            at: at,
            bus: names[bus],
            sender: names[sender],
            sequence: targets.isEmpty ? nil : sequence,
            targets: targets,
            excerpt: reader.rest()
        )
    }
}
