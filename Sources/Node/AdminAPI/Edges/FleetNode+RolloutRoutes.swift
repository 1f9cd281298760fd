import AccessReview
import Enrollment
import EventModel
import NodeCluster
import NodeSettings
import NodeSupport
import Rollouts
import Router
import SansIO
import Trust

/// `/fleet` and `/edges/labels` of the admin API.
extension FleetNode {
    package func serveRollouts(_ routes: AdminDispatcher) {
        routes.serve(\.fleet) { [self] in try describe(nil, $1) }
        routes.serve(\.fleetTemplate) { [self] in try describe($0, $1) }
        routes.serve(\.previewFleet) { [self] in try change($0, isPreview: true, $1) }
        routes.serve(\.changeFleet) { [self] in try change($0, isPreview: false, $1) }
        routes.serve(\.labelEdge) { [self] in try edit($0, $1) }
    }

    private func requireRollouts() throws -> (service: RolloutService, plan: FleetPlan) {
        guard let rollouts else { throw AdminRefusal(plane.obstacle, status: 409) }
        guard let plan = rollouts.plan else { throw Self.refusal(rollouts.unloaded) }
        return (rollouts, plan)
    }

    private static func refusal(_ error: any Error) -> AdminRefusal {
        error as? AdminRefusal ?? AdminRefusal("\(error)", status: (error as? FleetRefusal)?.status ?? 400)
    }

    private func describe(_ name: String?, _ reply: AdminReply<FleetView>) throws {
        let (service, plan) = try requireRollouts()
        do { _ = try name.map(plan.rollout) } catch { throw Self.refusal(error) }
        let (roster, problem) = (service.snapshot(), service.problem)
        let records: [String: Enrollee] = issuer?.registry.edges ?? [:]
        reply.send(on: side) { [contacts] in
            let letters: [String: Int] = records.compactMapValues { (contacts[$0.uri] ?? $0.contact)?.keptLetters }
            return FleetView(plan, roster(), only: name, problem: problem, keptLetters: letters)
        }
    }

    private func change(_ input: FleetInput, isPreview: Bool, _ reply: AdminReply<FleetChangeView>) throws {
        let service = try requireRollouts().service
        side.run {
            Result { try input.change() }
        } then: { [side] change in
            let finish = { (result: Result<FleetPreview, any Error>) in
                do {
                    let preview = try result.get()
                    let arns: Set<String> = preview.targetARNs.filter(self.cluster.router.isInAnotherCell)
                    let unhosted: [AccountID] = self.unhosted(among: Set(arns.compactMap { AccountID(owning: $0) }))
                    reply.send(on: side) { FleetChangeView(preview, isMade: !isPreview, unhosted: unhosted) }
                } catch {
                    reply.refuse(Self.refusal(error))
                }
            }
            switch change {
            case .failure(let error): finish(.failure(error))
            case .success(let change):
                service.preview(change) {
                    guard !isPreview, case .success = $0 else { return finish($0) }
                    service.make(change, completion: finish)
                }
            }
        }
    }

    private func edit(_ input: EdgeLabelsInput, _ reply: AdminReply<EdgeLabelsView>) throws {
        let (service, plan) = try requireRollouts()
        let parse = { (texts: [String]?) throws -> [String: String?] in
            guard texts?.count ?? 0 <= 1_000 else { throw AdminRefusal("there are too many labels or variables") }
            do { return try FleetPairs.parse(texts ?? [], mayRemove: true) } catch { throw Self.refusal(error) }
        }
        let (labels, variables) = (try parse(input.labels), try parse(input.variables))
        let change: FleetChange = .edit(
            edge: input.name,
            labels: labels,
            variables: variables,
            isInvited: input.invited == true
        )
        guard input.confirmed != true else { return Self.make(change, of: input.name, with: service, reply) }
        side.run { [name = input.name, roster = service.snapshot()] in
            Result { try plan.access(on: name, after: change, roster()).gains }
        } then: { result in
            switch result {
            case .failure(let error): reply.refuse(Self.refusal(error))
            case .success(let gains) where gains.isEmpty: Self.make(change, of: input.name, with: service, reply)
            case .success(let gains):
                let rest: Int = gains.count - Self.mostGains
                let lines: [String] =
                    gains.prefix(Self.mostGains) + (rest > 0 ? ["\(rest) more, which `busbar fleet show` has"] : [])
                reply.refuse(lines.joined(separator: "\n"), status: TrustRefusal.unconfirmedStatus)
            }
        }
    }

    private static let mostGains: Int = 100

    private static func make(
        _ change: FleetChange,
        of name: String,
        with service: RolloutService,
        _ reply: AdminReply<EdgeLabelsView>
    ) {
        service.make(change) {
            let warnings: [String]
            do { warnings = try $0.get().warnings } catch { return reply.refuse(Self.refusal(error)) }
            let edge = service.plan?.edges[name]
            let view = EdgeLabelsView(
                labels: FleetPairs.texts(edge?.labels ?? [:]),
                variables: FleetPairs.texts(edge?.variables ?? [:]),
                template: service.plan?.standing(of: name)?.template,
                warnings: warnings.isEmpty ? nil : warnings
            )
            reply.send(view)
        }
    }
}

extension FleetInput {
    fileprivate func change() throws -> FleetChange {
        switch (action, name, template, select, canaries) {
        case ("apply", nil, let text?, let select?, _):
            let selector = try FleetPairs.parse(select, mayRemove: false).compactMapValues { $0 }
            let template = try FleetTemplate(json: JSONValue(parsing: text))
            return .apply(template, selector: selector, canaries: canaries ?? 1)
        case ("rollback", let name?, nil, nil, _): return .rollback(name, canaries: canaries ?? 1)
        case ("resume", let name?, nil, nil, nil): return .resume(name)
        case ("remove", let name?, nil, nil, nil): return .remove(name)
        default: throw AdminRefusal(Self.usage)
        }
    }
}

extension FleetChangeView {
    fileprivate init(_ preview: FleetPreview, isMade: Bool, unhosted: [AccountID]) {
        unhostedAccounts = unhosted.isEmpty ? nil : unhosted.sorted().map(\.description)
        warnings = preview.warnings.isEmpty ? nil : preview.warnings
        (revision, startsRollout) = (isMade ? preview.revision : nil, preview.revision != nil)
        (edges, unchecked, released, ahead) = (preview.edges, preview.unchecked, preview.released, preview.ahead)
        groups = preview.groups.map { Group(edges: $0.edges, lines: $0.lines) }
    }
}

extension FleetView {
    fileprivate init(
        _ plan: FleetPlan,
        _ roster: FleetRoster,
        only: String?,
        problem: String?,
        keptLetters: [String: Int]
    ) {
        var edges: [String: [Edge]] = [:]
        for name in roster.accounts.keys.sorted() {
            guard let standing = plan.standing(of: name) else { continue }
            let edge = Edge(
                name: name,
                state: standing.state,
                isConnected: roster.connected.contains(name),
                revision: standing.revision,
                error: standing.error,
                kept: standing.kept,
                labels: FleetPairs.texts(plan.edges[name]?.labels ?? [:]),
                keptLetters: keptLetters[name]
            )
            edges[standing.template, default: []].append(edge)
        }
        self.problem = problem
        templates = plan.rollouts.sorted { $0.key < $1.key }.compactMap { name, rollout in
            guard only ?? name == name, let revision = plan.revisions[rollout.revision] else { return nil }
            return Template(
                name: name,
                revision: rollout.revision,
                formerRevision: rollout.former,
                priority: revision.template.priority,
                select: FleetPairs.texts(revision.selector),
                phase: rollout.phase,
                error: rollout.error,
                edges: edges[name] ?? [],
                content: only == nil ? nil : revision.template.content.text
            )
        }
    }
}
