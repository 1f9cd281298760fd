import EventModel
import SansIO

/// The steps that affect the original: a planned switch, and the promotion.
extension CellRecovery {
    /// An idle leader looks at its bucket once a minute.
    private static let switchPatience: Duration = .seconds(180)

    /// A run that was killed has left the original stopped, and that hears no other request while it waits.
    func cancelFormerSwitch() throws {
        // Without --planned, what the original accepted from now on would be lost.
        guard options.purpose == .plannedSwitch, let repository: Repository = backup.medium.repository,
            let stored: RecoveryProgress = try machine.storedProgress(),
            stored.request.source == backup.name, stored.request.purpose == .plannedSwitch,
            [.stopOriginal, .promote].contains(stored.recovery.next), try !isCommitted(stored)
        else { return }
        let original: Incarnation = try repository.highestIncarnation()
        try SwitchRequest(repository, id: stored.recovery.incarnationID, of: original).cancel(now: console.now)
        console.say("Cancelled the interrupted switch, so that the original serves until this run is ready.")
    }

    /// Returns when the copy has all that the original has acknowledged.
    func stopOriginal() throws {
        guard let repository: Repository = backup.medium.repository else {
            throw RecoveryFailure("--planned needs a bucket")
        }
        console.say("Waiting for the original to stop and to upload its last changes.")
        let request: SwitchRequest =
            SwitchRequest(repository, id: recovery.incarnationID, of: try repository.highestIncarnation())
        switchRequest = request
        machine.beginSwitch(request)
        try awaitStop(request)
        machine.sustainSwitch()
        try course.restore()
        guard let point: RecoveryPoint = try machine.marker()?.point, try request.isReached(by: point) else {
            throw RecoveryFailure("the copy lacks the last changes of the original; run the command again")
        }
    }

    private func awaitStop(_ request: SwitchRequest) throws {
        let deadline: Duration = console.uptime + Self.switchPatience
        while true {
            switch try request.poll(now: console.now) {
            case .ready: return
            case .withdrawn: throw SwitchFailure.withdrawn
            case .waiting:
                guard console.uptime < deadline else {
                    throw RecoveryFailure(
                        "the original has not answered within \(Self.switchPatience.components.seconds) s. It must run "
                            + "this release, and reach its bucket. If it is gone, run the command without --planned"
                    )
                }
                try console.pause(for: .milliseconds(500))
            }
        }
    }

    /// Lets the original serve again, unless it is superseded already.
    func cancelSwitch() {
        machine.endSwitch()
        do { try switchRequest.take()?.cancel(now: console.now) } catch {
            console.note("warning: the original serves again only in two minutes, because \(error)")
        }
    }

    func promote() throws {
        guard let outcome: CellPromotion.Outcome = try supersede() else {
            course.progress.promotedID = try backup.medium.repository?.highestIncarnation().id
            return
        }
        let incarnation: Incarnation = outcome.succession.incarnation
        course.progress.promotedID = incarnation.id
        console.say("Promoted cell \(backup.cell) to incarnation \(incarnation), with the node \(recovery.node).")
        if let time: Timestamp = outcome.time {
            console.say("The recovery point is \(CivilTime(time).iso8601Milliseconds).")
        }
    }

    private func supersede() throws -> CellPromotion.Outcome? {
        let id: UInt64 = recovery.incarnationID
        guard backup.medium.repository == nil else { return try machine.promote(id: id) }
        if try !options.isWithoutBucket && machine.hasBucket() {
            do { return try machine.promote(id: id) } catch {
                throw RecoveryFailure("\(error). If the cell's bucket is lost too, add --without-bucket")
            }
        }
        let outcome: CellPromotion.Outcome = try machine.promoteWithoutBucket()
        console.note(
            "warning: no bucket has a record of this recovery. Make sure that the original cannot start again, and "
                + "run `busbar backup enable` if the cell is to have an offsite backup"
        )
        return outcome
    }
}
