import EventModel
import NodeSupport
import SansIO

/// Account moves that even out the measured load of cells. Rates are operations per second.
///
/// Each step takes the move that lowers the variance most. It must leave the receiver clearly below the sender's former load, so the
/// same load never leads to a move back.
package struct BalancePlan: JSONRecord, Sendable {
    package struct Limits: Sendable {
        /// By how many percent a cell may exceed the mean.
        package var tolerance: Int = 20
        /// A cell with a lower rate keeps its accounts.
        package var minimumRate: Int = 100
        package var maximumMoves: Int = 10
        package var kept: Set<String> = []
        /// Why moves are impossible, by account and receiving cell.
        package var refusals: [String: [String: String]] = [:]

        package init() {}
    }

    package struct Cell: Codable, Sendable {
        package var cell: String
        package var leader: String
        package var accounts: Int
        package var rate: Int
        package var rateAfter: Int
    }

    package struct Move: Codable, Sendable {
        package var account: String
        package var from: String
        package var to: String
        package var rate: Int
        package var storedBytes: Int
    }

    /// The samples cannot be compared.
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    private struct Candidate {
        var account: CellLoad.Account
        var cell: Int
        var rate: Int
    }

    package private(set) var cells: [Cell] = []
    package private(set) var moves: [Move] = []
    /// Why useful moves are impossible.
    package private(set) var notes: [String] = []

    private static let maximumNotes: Int = 10

    /// Plans from two samples of each cell, in the same order.
    package init(before: [CellLoad], after: [CellLoad], limits: Limits) throws(Failure) {
        var candidates: [Candidate] = []
        for (first, last) in zip(before, after) {
            guard first.epoch == last.epoch, first.uptime < last.uptime,
                first.accounts.map(\.id) == last.accounts.map(\.id)
            else {
                throw Failure(
                    description: "the leader or the accounts of \(last.cell) changed meanwhile; measure again"
                )
            }
            let measured = zip(first.accounts, last.accounts).map { old, new in
                // The counters of a deleted bus are gone.
                let count = Int(min(new.operations - min(old.operations, new.operations), 1 << 40))
                return Candidate(account: new, cell: cells.count, rate: count * 1_000 / Int(last.uptime - first.uptime))
            }
            let rate = measured.reduce(0) { $0 + $1.rate }
            cells.append(
                Cell(cell: last.cell, leader: last.leader, accounts: measured.count, rate: rate, rateAfter: rate)
            )
            candidates += measured.filter { $0.rate > 0 && !limits.kept.contains($0.account.id) }
        }
        plan(candidates, after, limits)
    }

    /// Plans only moves to which `check` has no objection. It is asked once about each move that a plan would contain.
    package static func checked(
        before: [CellLoad],
        after: [CellLoad],
        limits: Limits,
        check: (Move) throws -> String?
    ) throws -> BalancePlan {
        var (limits, asked) = (limits, Set<[String]>())
        while true {
            let plan = try BalancePlan(before: before, after: after, limits: limits)
            guard let move = plan.moves.first(where: { !asked.contains([$0.account, $0.to]) }) else { return plan }
            asked.insert([move.account, move.to])
            let objection = try check(move)
            limits.refusals[move.account, default: [:]][move.to] = objection
        }
    }

    private mutating func plan(_ all: [Candidate], _ loads: [CellLoad], _ limits: Limits) {
        var candidates = all
        let scopes = loads.map { load in
            load.certificates.map {
                AccountScope(CertificateIdentity(uris: [], dnsNames: $0), trustDomain: load.trustDomain)
            }
        }
        func obstacle(_ candidate: Candidate, _ target: Int) -> String? {
            let isGranted = loads[target].issuer != nil && loads[target].issuer == loads[candidate.cell].issuer
            return candidate.account.obstacle ?? loads[target].obstacle
                ?? limits.refusals[candidate.account.id]?[loads[target].cell]
                ?? (isGranted
                    ? nil : Self.uncovered(candidate.account, by: scopes[target], source: scopes[candidate.cell]))
        }
        while moves.count < limits.maximumMoves {
            let options = options(candidates, limits)
            guard let (index, target) = options.first(where: { obstacle(candidates[$0], $1) == nil }) else {
                notes = options.prefix(Self.maximumNotes).map { index, target in
                    "\(candidates[index].account.id) cannot move to \(cells[target].cell): \(obstacle(candidates[index], target) ?? "")"
                }
                return
            }
            let chosen = candidates.remove(at: index)
            cells[chosen.cell].rateAfter -= chosen.rate
            cells[target].rateAfter += chosen.rate
            let (account, from, to) = (chosen.account, cells[chosen.cell].cell, cells[target].cell)
            moves.append(
                Move(account: account.id, from: from, to: to, rate: chosen.rate, storedBytes: account.storedBytes)
            )
        }
    }

    /// The useful moves, the best first. Among equals, the account with less data pauses for a shorter time.
    private func options(_ candidates: [Candidate], _ limits: Limits) -> [(candidate: Int, target: Int)] {
        let mean = cells.reduce(0) { $0 + $1.rate } / max(1, cells.count)
        let margin = max(1, mean * limits.tolerance / 100)
        var options: [(loss: Double, bytes: Int, candidate: Int, target: Int)] = []
        for (index, candidate) in candidates.enumerated() {
            let source = cells[candidate.cell].rateAfter
            // An account with a tiny share is not worth its pause.
            guard source > mean + margin, source >= limits.minimumRate, candidate.rate * 1_000 >= source else {
                continue
            }
            for target in cells.indices {
                let relief = source - cells[target].rateAfter - candidate.rate
                guard relief >= margin else { continue }
                options.append((-Double(candidate.rate) * Double(relief), candidate.account.storedBytes, index, target))
            }
        }
        return options.sorted { $0 < $1 }.map { ($0.candidate, $0.target) }
    }

    /// Every member must cover the account, or it could not lead. Policies of other cells may also depend on its organization.
    private static func uncovered(_ account: CellLoad.Account, by target: [AccountScope], source: [AccountScope])
        -> String?
    {
        guard let id = AccountID(account.id), target.allSatisfy({ $0.covers(id) }) else {
            return "a certificate of that cell does not cover the account"
        }
        guard let organization = account.organization else { return nil }
        let place = OrganizationPlace(id: organization, paths: account.organizationPaths)
        let proven = source.first?.organizations.covered(place)
        return target.allSatisfy { $0.organizations.covered(place) == proven }
            ? nil : "the certificates of the two cells differ in the organization \(organization)"
    }
}
