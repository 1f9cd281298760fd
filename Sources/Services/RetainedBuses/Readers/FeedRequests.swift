import BusFeeds
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Answers the requests with which subscribers attach, move and leave.
final class FeedRequests {
    /// The most subscribers of a bus that are not revoked.
    static let maximumReaders: Int = 10_000
    /// How far the clock of a client may be ahead.
    private static let clockSkew: Duration = .seconds(5)
    private static let searchesPerAccount: Int = 4

    private let access: ReaderAccess
    private let roster: ReaderRoster
    private let past: PastReads
    private let times: OldestTimes
    /// The sequences that requests have found and not stored yet. They hold the log meanwhile.
    private var claims: [RetainedBusARN: [UInt64]] = [:]
    /// How many explanations each account waits for.
    private var searches: [AccountID: Int] = [:]

    init(_ roster: ReaderRoster, access: ReaderAccess, past: PastReads) {
        (self.roster, self.access, self.past) = (roster, access, past)
        times = OldestTimes(access.context.clock)
    }

    private var context: RouterContext { access.context }

    func lowestClaim(on bus: RetainedBusARN) -> UInt64? { claims[bus]?.min() }

    func perform(_ request: FeedRequest, on link: FeedLink, completion: @escaping FeedCompletion<FeedStatus>) {
        do throws(FeedRefusal) {
            let log: BusLog = try access.log(of: link.bus)
            switch request {
            case .attach(let claimed, let start): try attach(claimed, at: start, link, log, completion)
            case .seek(let point): try seek(point, link, log, completion)
            case .report(let position): try report(position, link, log, completion)
            case .explain(let event): try explain(event, link, log, completion)
            case .detach: detach(link, completion)
            }
        } catch {
            completion(.failure(error))
        }
    }

    private func attach(
        _ claimed: FeedAttachment,
        at start: FeedStart,
        _ link: FeedLink,
        _ log: BusLog,
        _ completion: @escaping FeedCompletion<FeedStatus>
    ) throws(FeedRefusal) {
        let attachment: FeedAttachment = try access.believed(claimed, on: link)
        let footprint: Int = try attachment.filter.footprint(work: context.work(about: link.subscriber.account))
        // A stranger causes no read of the store.
        _ = try admit(attachment, at: start, link)
        move(link, to: start, in: log, completion) { [self] position throws(FeedRefusal) in
            let isEntitled: Bool = try admit(attachment, at: start, link)
            try roster.checkMemory(ofFilter: footprint, on: link)
            let now: Timestamp = context.clock.wall
            let reader: Reader? = roster[link]
            var progress: ReaderProgress = reader?.progress ?? ReaderProgress(position: position)
            if isEntitled { progress.withdrawn = nil }
            if isEntitled || log.need(at: position) > log.need(at: progress.position) { progress.position = position }
            let former: ReaderRecord? = reader?.record
            let isSame: Bool = reader?.hasSameFilter(as: attachment) == true && former?.attachment == attachment
            return ReaderRecord(
                link: link,
                attachment: attachment,
                epoch: log.head.epoch,
                progress: progress,
                created: former?.created ?? now,
                modified: isSame ? former?.modified ?? now : now,
                compiledBytes: footprint
            )
        }
    }

    /// Throws unless an attachment can be stored. Returns whether the policies allow the subscriber.
    private func admit(_ attachment: FeedAttachment, at start: FeedStart, _ link: FeedLink) throws(FeedRefusal) -> Bool
    {
        if roster.isRevoked(link) { throw .revoked(link) }
        let reader: Reader? = roster[link]
        // One that is withdrawn can still pause, and attach after a restore.
        if let reader, case .position = start, reader.hasSameFilter(as: attachment),
            reader.record.attachment.author.hasSameCaller(as: attachment.author)
        {
            return access.refusal(of: reader) == nil
        }
        let isUpdate: Bool = if case .position = start { reader != nil } else { false }
        try access.admit(attachment, on: link, isUpdate: isUpdate)
        guard reader != nil || roster.count(on: link.bus) < Self.maximumReaders else {
            throw FeedRefusal(.limit, "An event bus can have at most \(Self.maximumReaders) subscribers.")
        }
        return true
    }

    private func seek(
        _ point: StartingPoint,
        _ link: FeedLink,
        _ log: BusLog,
        _ completion: @escaping FeedCompletion<FeedStatus>
    ) throws(FeedRefusal) {
        _ = try access.entitlement(of: roster.attached(link, to: log))
        move(link, to: .point(point), in: log, completion) { [self] position throws(FeedRefusal) in
            let reader: Reader = try roster.attached(link, to: log)
            var record: ReaderRecord = reader.record
            record.progress = reader.progress
            // The subscriber may not go there after all, so only its report releases events.
            if position.next < log.need(at: reader.progress.position) { record.progress.position = position }
            return record
        }
    }

    private func report(
        _ position: BusPosition,
        _ link: FeedLink,
        _ log: BusLog,
        _ completion: @escaping FeedCompletion<FeedStatus>
    ) throws(FeedRefusal) {
        let reader: Reader = try roster.attached(link, to: log)
        guard position != .finished else {
            _ = access.refusal(of: reader)
            return move(link, to: .position(position), in: log, completion) { [self] _ throws(FeedRefusal) in
                let reader: Reader = try roster.attached(link, to: log)
                var record: ReaderRecord = reader.record
                record.progress = ReaderProgress(position: position, withdrawn: reader.progress.withdrawn)
                record.progress.lastMatch = reader.progress.lastMatch
                return record
            }
        }
        let place: BusPosition = log.resolve(position)
        let refusal: FeedRefusal? = access.refusal(of: reader)
        if refusal == nil || place.next > log.need(at: reader.progress.position) {
            reader.progress.position = place
        }
        roster.saveLater(reader)
        if let refusal { throw refusal }
        status(of: reader, at: place, in: log, completion)
    }

    private func explain(
        _ event: String?,
        _ link: FeedLink,
        _ log: BusLog,
        _ completion: @escaping FeedCompletion<FeedStatus>
    ) throws(FeedRefusal) {
        let reader: Reader = try roster.attached(link, to: log)
        _ = try access.entitlement(of: reader)
        let account: AccountID = link.subscriber.account
        guard searches[account, default: 0] < Self.searchesPerAccount else {
            throw FeedRefusal(.unavailable, "Account \(account) waits for other explanations. Try again later.")
        }
        searches[account, default: 0] += 1
        VerdictSearch(event, on: link, in: log, roster, access, past).run { [self] result in
            searches[account] = searches[account].flatMap { $0 > 1 ? $0 - 1 : nil }
            var status: FeedStatus = FeedStatus(position: log.shown(reader.progress.position), head: log.head)
            status.key = FeedKey(of: log.bus, in: context.keys)
            do throws(FeedRefusal) { status.verdicts = try result.get() } catch { return completion(.failure(error)) }
            completion(.success(status))
        }
    }

    private func detach(_ link: FeedLink, _ completion: @escaping FeedCompletion<FeedStatus>) {
        roster.write(of: link.bus.account, by: link.subscriber.account) { [roster] () throws(FeedRefusal) in
            guard let key = roster[link]?.record.key else { return [] }
            do throws(ResourceError) { return [try roster.table.prepare(nil, at: key)] } catch {
                throw FeedRefusal(error)
            }
        } completion: { (result: Result<Void, FeedRefusal>) in
            // Anybody can detach, so the answer tells nothing about the bus.
            let nowhere: BusPosition = BusPosition(epoch: 0, next: 0)
            completion(result.map { FeedStatus(position: nowhere, head: nowhere) })
        }
    }

    /// Finds a start, and stores the record that `change` makes for it, unless the stored one serves as well.
    private func move(
        _ link: FeedLink,
        to start: FeedStart,
        in log: BusLog,
        _ completion: @escaping FeedCompletion<FeedStatus>,
        change: @escaping (BusPosition) throws(FeedRefusal) -> ReaderRecord
    ) {
        // Only a subscriber that the policies allow now can ask for a point. Its run needs the head, to mark what it reads again.
        let knownHead: BusPosition? = if case .point = start { log.head } else { nil }
        locate(start, in: log) { [self] found in
            let position: BusPosition
            do throws(FeedRefusal) { position = try found.get() } catch { return completion(.failure(error)) }
            claims[link.bus, default: []].append(position.next)
            var progress: ReaderProgress?
            roster.write(of: link.bus.account, by: link.subscriber.account) { [self] () throws(FeedRefusal) in
                guard try access.log(of: link.bus) === log else {
                    throw FeedRefusal(.unavailable, "The event bus has moved.")
                }
                let record: ReaderRecord = try change(position)
                progress = record.progress
                return try writes(for: record, in: log)
            } completion: { [self] (result: Result<Void, FeedRefusal>) in
                if let index = claims[link.bus]?.firstIndex(of: position.next) { claims[link.bus]?.remove(at: index) }
                if claims[link.bus]?.isEmpty == true { claims[link.bus] = nil }
                if case .failure(let refusal) = result { return completion(.failure(refusal)) }
                guard let reader = roster[link], let progress else { preconditionFailure("the change was stored") }
                reader.progress = progress
                roster.saveLater(reader)
                // One that is refused does not learn what the bus has taken since.
                guard progress.withdrawn == nil else {
                    return completion(.success(FeedStatus(position: position, head: knownHead ?? position)))
                }
                status(of: reader, at: log.shown(position), in: log, completion)
            }
        }
    }

    private func writes(for record: ReaderRecord, in log: BusLog) throws(FeedRefusal) -> [PreparedWrite] {
        if let reader = roster[record.link], reader.hasSameFilter(as: record.attachment),
            reader.record.attachment == record.attachment, reader.record.epoch == record.epoch,
            log.need(at: reader.record.progress.position) <= log.need(at: record.progress.position),
            // One that has finished does not report again.
            record.progress.position != .finished || reader.record.progress.position == .finished
        {
            return []
        }
        do throws(ResourceError) {
            var write: PreparedWrite = try roster.table.prepare(record, at: record.key)
            // A full disk must not keep those who are there from catching up, which frees it.
            write.change.usesReserve = roster[record.link]?.hasSameFilter(as: record.attachment) == true
            return [write]
        } catch {
            throw FeedRefusal(error)
        }
    }

    private func locate(_ start: FeedStart, in log: BusLog, completion: @escaping FeedCompletion<BusPosition>) {
        let head: BusPosition = log.head
        switch start {
        case .position(let position): completion(.success(log.held(position)))
        case .point(.latest): completion(.success(head))
        case .point(.horizon): completion(.success(BusPosition(epoch: head.epoch, next: log.first)))
        case .point(.time(let time)):
            guard time <= context.clock.wall + Self.clockSkew else {
                return completion(.failure(FeedRefusal(.invalid, "The starting point must not be in the future.")))
            }
            // While the log is whole, no earlier time misses an event.
            guard time >= log.windowStart || log.first == 1 else {
                let oldest: String = CivilTime(log.windowStart).iso8601Milliseconds
                let text: String = "The starting point is before the retention window, which begins at \(oldest)."
                return completion(.failure(FeedRefusal(.invalid, text)))
            }
            log.sequence(at: time) {
                completion($0.map { BusPosition(epoch: head.epoch, next: $0) }.mapError(FeedRefusal.init))
            }
        }
    }

    private func status(
        of reader: Reader,
        at position: BusPosition,
        in log: BusLog,
        _ completion: @escaping FeedCompletion<FeedStatus>
    ) {
        let oldest: BusPosition = BusPosition(epoch: position.epoch, next: max(position.next, log.first))
        let days: Int? = access.buses.record(log.bus)?.retentionDays
        func answer(_ time: Timestamp?) {
            let expiry: Timestamp? = days != nil ? time.map(log.expiry(ofEventAt:)) : nil
            var status: FeedStatus = FeedStatus(position: position, head: log.head, oldestTime: time, expiry: expiry)
            status.key = FeedKey(of: log.bus, in: context.keys)
            status.retentionDays = days
            (status.lastMatch, status.brokenFields) = (reader.progress.lastMatch, reader.brokenFields)
            completion(.success(status))
        }
        times.find(at: oldest, for: reader, in: log, then: answer)
    }
}

extension Subscription {
    fileprivate func hasSameCaller(as other: Subscription) -> Bool {
        TextKey(principal) == TextKey(other.principal) && TextKey(session) == TextKey(other.session)
    }
}
