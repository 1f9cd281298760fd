import SansIO
import TLS

extension OffsiteRestore {
    /// Gives a copy what has reached the bucket since its restore. After `--until`, that is only the rows that do not go back in time.
    ///
    /// - Throws: ``RepositoryDamage`` if later data cannot be read. A copy that was complete then has what precedes the damage.
    package func catchUpForPromotion() throws {
        let (marker, highest) = (directory.marker, try repository.highestIncarnation())
        // The promotion refuses if there is a rival.
        guard highest <= marker.newest else { return }
        knownIncarnation = marker.newest
        if let point = marker.point {
            // Looking first leaves a current copy untouched.
            let chain = repository.chain(after: marker.access ?? point)
            if highest > chain.point.incarnation { chain.owners.append(highest) }
            if marker.access != nil {
                guard try mayHaveLaterAccess(chain) else { return }
            } else if try !chain.findsLaterState() {
                // Heartbeats beyond a branch belong to another history.
                return try directory.publish(highest > point.incarnation ? point : chain.point)
            }
        }
        guard let until = marker.until else { return try pollOnce() }
        say("Restoring the copy again, with the latest accounts, keys and revocations.")
        for line in try restore(until: until).notes { say(line) }
    }
}

extension Unpromoted {
    /// Whether the bucket has, or has had, changes that the restore has not seen.
    package func lags(behind repository: Repository) throws -> Bool {
        guard let seen = access ?? point else { return true }
        return try Repository.attempt(repository.chain(after: seen).findsLaterState) != .success(false)
    }
}
