import Accounting
import EventModel
import Router
import SansIO
import StorePorts

/// Events that leave an archive or come into it as lines of JSON, without any bus.
extension ArchiveCatalog {
    /// Why events cannot be imported, for a person.
    public struct ImportFault: Error, Sendable, Equatable {
        /// The text.
        public let text: String
    }

    /// The bytes of events that ``exportEvents(of:from:before:after:completion:)`` reads at a time.
    private static let pageBytes = 512 << 10

    /// Reads events of an archive whose time is in a period, a page at a time.
    public func exportEvents(
        of archive: Archive,
        from: Timestamp,
        before: Timestamp,
        after: ArchiveCursor?,
        completion: @escaping StoreCompletion<ArchivePage>
    ) {
        let address = catalog.state.archives.first { $0.value.number == archive.number }?.key
        if let fault = address.flatMap(context.keyFault) {
            return completion(.failure(StoreError(.failed, fault.detail)))
        }
        // The archive also has what waits in memory then.
        if after == nil { archives.writer.write(archive.number) }
        let reading = ArchiveReading(
            archive: archive.number,
            from: from,
            before: before,
            after: after,
            bytes: Self.pageBytes
        )
        context.ledger.memory.reserveRead(reading.bytes, for: .account(address?.account)) { [context] reservation in
            context.store.archived(reading, within: reservation, completion: completion)
        }
    }

    /// Adds events to an archive, all or none, and completes when they are durable. The pattern of the archive does not matter.
    ///
    /// - Parameters:
    ///   - lines: the JSON texts of the events.
    ///   - first: the number of the first line, for faults.
    ///   - address: the archive.
    ///   - completion: receives the number of events, or what is wrong.
    public func importEvents(
        _ lines: [ArraySlice<UInt8>],
        firstLine first: Int,
        into address: ArchiveAddress,
        completion: @escaping (Result<Int, ImportFault>) -> Void
    ) {
        guard let archive = catalog.state.archive(address) else {
            return completion(.failure(ImportFault(text: "Archive \(address.name) does not exist.")))
        }
        var events: [ArchivedEvent] = []
        for (index, line) in lines.enumerated() where !line.allSatisfy({ $0 == 0x20 || $0 == 0x0D || $0 == 0x09 }) {
            do throws(ImportFault) {
                events.append(try ArchivedEvent(importing: Array(line)))
            } catch {
                return completion(.failure(ImportFault(text: "Line \(first + index) has no event: \(error.text).")))
            }
        }
        guard !events.isEmpty else { return completion(.success(0)) }
        if let refusal = refusalOfImport(address) { return completion(.failure(refusal)) }
        let count = events.count
        let write = ArchiveWrite(archive: archive.number, day: context.clock.now.day, events: events, durable: true)
        context.store.archive(write) { [self] result in
            if case .success = result { archives.writer.onWrite(archive.number, write.events) }
            completion(result.map { count }.mapError { ImportFault(text: $0.reason) })
        }
    }

    /// Why an import refuses a text; nil if it is an event.
    package static func fault(inEvent text: [UInt8]) -> String? {
        do throws(ImportFault) { _ = try ArchivedEvent(importing: text) } catch { return error.text }
        return nil
    }

    private func refusalOfImport(_ address: ArchiveAddress) -> ImportFault? {
        if let notice = context.suspensionNotice(of: address.account) { return ImportFault(text: notice) }
        if context.isPaused(address.account) { return ImportFault(text: "Account \(address.account) is moving.") }
        if let fault = context.keyFault(of: address) { return ImportFault(text: fault.detail) }
        return context.ledger[address.account].excessForArchive().map { ImportFault(text: $0.description) }
    }
}

extension ArchivedEvent {
    /// Reads an event. The name of an earlier replay is left out, because archives have none.
    init(importing text: [UInt8]) throws(ArchiveCatalog.ImportFault) {
        guard text.count <= Quotas.maximumEventBytes else {
            throw .init(text: "it is longer than \(Quotas.maximumEventBytes) bytes")
        }
        guard EnvelopeFacts(text) != nil else { throw .init(text: EnvelopeFacts.fault(in: text)) }
        var given = ""
        EnvelopeMember.visitTexts(of: text) { member, value in
            if member == .time { given = value.text(in: text) }
            return member != .time
        }
        guard let time = Timestamp(rfc3339: given) else {
            let shown = JSONValue.string(String(given.unicodeScalars.prefix(64))).text
            throw .init(text: "the field \"time\" must be an RFC 3339 time such as 2026-03-04T05:06:07Z, not \(shown)")
        }
        self.init(time: time, envelope: EnvelopeRewriting.removingReplayName(text))
    }
}

extension EnvelopeRewriting {
    /// An event without the member that replays add.
    static func removingReplayName(_ envelope: [UInt8]) -> [UInt8] {
        var reader = JSONReader(envelope)
        guard (try? reader.next())?.kind == .objectStart else { return envelope }
        var previous: Int?
        while let key = try? reader.next(), key.kind == .key, let value = try? reader.next(),
            (try? reader.skip(value)) != nil
        {
            guard TextKey(key.text(in: envelope)) == "replay-name" else {
                previous = reader.position
                continue
            }
            if let previous { return Array(envelope[..<previous] + envelope[reader.position...]) }
            // The first member goes with the comma behind it.
            let rest = envelope[reader.position...]
            guard let comma = rest.firstIndex(of: UInt8(ascii: ",")) else { return envelope }
            return Array(envelope[..<(key.start - 1)] + envelope[(comma + 1)...])
        }
        return envelope
    }
}
