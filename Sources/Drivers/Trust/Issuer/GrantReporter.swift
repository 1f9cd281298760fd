import EventModel
import SansIO

/// Asks the issuing cell for grants, and reports what this cell has, so that coverage ends. Belongs to the leader's shard.
package final class GrantReporter {
    /// What a report is made of. Comparing it is cheap while nothing changes.
    package struct Holdings: Equatable {
        package var hosted: Set<AccountID>
        package var leaving: Set<AccountID> = []
        package var arriving: Set<AccountID> = []

        package init(hosted: Set<AccountID>) { self.hosted = hosted }
    }

    private let link: IssuerLink
    private let clock: any ClockPort
    private var reported: Holdings?
    /// Milliseconds of uptime.
    private var nextReport: Int64 = 0
    private var isReporting: Bool = false

    init(_ link: IssuerLink, clock: any ClockPort) {
        self.link = link
        self.clock = clock
    }

    /// Completes with the nodes that lack their new certificates.
    package func claim(_ claim: GrantRequest.Claim, completion: @escaping (Result<[String], JoinFailure>) -> Void) {
        ask(GrantRequest(claim: claim)) { completion($0.map(\.lagging)) }
    }

    /// Has the destination of a move covered too. Completes with its nodes that lack their new certificates, or with nil if it has
    /// its certificates from elsewhere.
    package func offer(
        _ account: AccountID,
        organization: String?,
        to cell: String,
        isDryRun: Bool,
        completion: @escaping (Result<[String]?, JoinFailure>) -> Void
    ) {
        let move: GrantRequest.Move = GrantRequest.Move(
            account: account.description,
            organization: organization,
            cell: cell,
            isDryRun: isDryRun
        )
        ask(GrantRequest(move: move)) { completion($0.map { $0.isForeign ? nil : $0.lagging }) }
    }

    /// Reports the holdings if they have changed, or the last report is a while ago.
    package func note(_ holdings: Holdings) {
        guard !isReporting, holdings != reported || nextReport <= clock.uptime.milliseconds else { return }
        reported = holdings
        isReporting = true
        func texts(_ accounts: Set<AccountID>) -> [String] { accounts.sorted().map(\.description) }
        let report: GrantRequest.Report = GrantRequest.Report(
            hosted: texts(holdings.hosted.subtracting(holdings.leaving).subtracting(holdings.arriving)),
            leaving: texts(holdings.leaving),
            arriving: texts(holdings.arriving)
        )
        ask(GrantRequest(report: report)) { [self] result in
            isReporting = false
            nextReport = clock.uptime.milliseconds + 5_000
            if case .success(let response) = result, !response.isPending { nextReport += 55_000 }
        }
    }

    private func ask(_ request: GrantRequest, completion: @escaping (Result<GrantResponse, JoinFailure>) -> Void) {
        link.call(GrantRequest.path, request, timeout: .seconds(12)) { (result: Result<GrantResponse, TrustRefusal>) in
            completion(
                result.mapError { JoinFailure($0.text) }.flatMap { response in
                    response.refusal.map { .failure(JoinFailure($0)) } ?? .success(response)
                }
            )
        }
    }
}
