import Cluster
import Membership
import SansIO

extension MembershipChecker {
    /// The errors of a view about edges after a calm.
    func edgeFaults(of view: MembershipDriver, at observer: String) -> [String] {
        var texts: [String] = []
        var attached: Set<Int> = []
        for held in view.edgeViews {
            guard let subject = subject(held.identity), workload.isEdge(subject) else {
                texts.append("\(observer) knows of an edge \(held.identity), which does not exist")
                continue
            }
            guard held.isAttached else { continue }
            attached.insert(subject.index)
            guard subject.isUp, let edge = subject.edge else {
                guard isSettled(subject) else { continue }
                texts.append("\(observer) shows the edge \(subject.name) as attached, which is down")
                continue
            }
            let open = Set(edge.keeper.open.map(\.endpoint))
            for sponsor in held.sponsors where !(self.subject(sponsor).map { open.contains($0.endpoint) } ?? false) {
                texts.append("\(observer) shows an uplink of \(subject.name) to \(sponsor), which does not exist")
            }
            texts += faults(of: held, subject, edge, view, at: observer)
        }
        for subject in world.machines where workload.isEdge(subject) && !attached.contains(subject.index) {
            guard subject.isRunning, isSettled(subject) else { continue }
            let count = subject.edge?.keeper.open.count ?? 0
            texts.append("\(observer) shows the edge \(subject.name) as away, but it runs with \(count) uplinks")
        }
        return texts
    }

    /// The errors of a view about a running edge.
    private func faults(
        of held: EdgeView,
        _ subject: Machine,
        _ edge: EdgeNode,
        _ view: MembershipDriver,
        at observer: String
    ) -> [String] {
        var texts: [String] = []
        if held.accounts != edge.accounts {
            texts.append("\(observer) shows the wrong accounts \(held.accounts) for \(subject.name)")
        }
        guard isSettled(subject) else { return texts }
        if held.certificate != edge.certificate {
            texts.append("\(observer) shows a former certificate of the edge \(subject.name)")
        }
        let missing = edge.accounts.count { account in
            view.directory.entry(for: account)?.nodes.first?.identity != held.identity
        }
        if missing > 0 {
            texts.append("\(observer) misses \(missing) of \(edge.accounts.count) accounts of \(subject.name)")
        }
        let open = Set(edge.keeper.open.map(\.endpoint))
        let sponsors = edge.claimant.sponsors.filter { self.subject($0).map { open.contains($0.endpoint) } ?? false }
        if hasSteadyUplinks(subject), held.sponsors != sponsors.sorted() {
            texts.append("\(observer) shows \(held.sponsors) for the sponsors of \(subject.name), not \(sponsors)")
        }
        return texts
    }
}
