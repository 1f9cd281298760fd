import AdminAPI
import EventModel
import NIOCore
import NodeSettings
import NodeSupport
import RootKeys
import SansIO
import Transport

/// Connects the commands about settings to the cell state, and to the other members.
extension CellStateEndpoints {
    /// Called when this member begins to lead.
    func serveSettings(_ admin: AdminEndpoints) {
        guard let service else { return }
        let shard: any EventLoop = setup.shard
        let own = NIOLoopBound(self, eventLoop: shard)
        let endpoints: SettingsEndpoints = SettingsEndpoints(on: shard) {
            try await service.withState { try $0.settingsSnapshot() }
        } plan: { command in
            try await service.withState { state in
                try command.map { try state.plan($0) } ?? state.plan(state.preview(overwrites: false))
            }
        } write: { command, author, isConfirmed in
            let outcome: SettingsOutcome = try await service.withState {
                try $0.run(command, by: author, isConfirmed: isConfirmed)
            }
            // A hand-over waits for the response to this request.
            if !outcome.pending.isEmpty { shard.execute { own.value.restartRole() } }
            return outcome
        } askMembers: { trial in
            let body: [UInt8] = Array(try CanonicalJSON.encode(trial).utf8)
            return try await shard.flatSubmit { own.value.askMembers(body) }.get()
        }
        endpoints.serve(admin.routes) { [weak admin] in admin?.encryption?.keys.status.key }
    }

    /// Responds with what a reload of this member would do. The leader makes the plan.
    func previewReload(overwrites: Bool, isLeader: Bool, _ reply: AdminReply<PlanView>) {
        guard !isLeader else {
            return withState({ PlanView(try $0.plan($0.preview(overwrites: overwrites))) }, then: reply.conclude)
        }
        withState { state in
            Array(try CanonicalJSON.encode(state.preview(overwrites: overwrites)).utf8)
        } then: { [self] body in
            setup.shard.makeCompletedFuture(body).assumeIsolated()
                .flatMap { [self] in sendToLeader($0, path: ReloadPreview.path) }
                .whenComplete { result in
                    switch result {
                    case .success(let leader): reply.relay(Self.response(relaying: leader))
                    case .failure(let error): reply.refuse((error as? AdminRefusal)?.text ?? "\(error)", status: 503)
                    }
                }
        }
    }

    private static func response(relaying leader: PeerReply) -> HTTPResponse {
        guard let object = JSONObject(untrusted: leader.body) else {
            let status: Int = leader.status == 404 ? 404 : 503
            return AdminRefusal("the leader responds with status \(leader.status)", status: status).response
        }
        return AdminResponse.json(object, status: leader.status)
    }

    /// Responds to a standby's ``ReloadPreview``. The caller has checked the member's certificate.
    func planReload(_ body: [UInt8], _ reply: any HTTPReply) {
        withState { state in
            PlanView(try state.plan(CanonicalJSON.decode(body) as ReloadPreview))
        } then: { result in
            switch result {
            case .success(let view): reply.send(view.response)
            case .failure(let error):
                reply.send((error as? AdminRefusal ?? AdminRefusal("\(error)", status: 503)).response)
            }
        }
    }

    private func askMembers(_ trial: [UInt8]) -> EventLoopFuture<[SettingsChangeView.Member]> {
        let answers: [EventLoopFuture<SettingsChangeView.Member>] = setup.others.map { other in
            let answer = setup.shard.makePromise(of: SettingsChangeView.Member.self)
            links.exchange(trial, path: BucketTrial.path, with: other.address, timeout: BucketTrial.limit + .seconds(2))
            {
                switch $0 {
                case .success(let reply): answer.succeed(Self.member(other.name, reply))
                case .failure(let error): answer.succeed(.init(other.name, failing: error.message))
                }
            }
            return answer.futureResult
        }
        return EventLoopFuture.whenAllSucceed(answers, on: setup.shard)
    }

    private static func member(_ name: String, _ reply: PeerReply) -> SettingsChangeView.Member {
        guard reply.status == 200, let object = JSONObject(untrusted: reply.body) else {
            return .init(name, failing: String(decoding: reply.body.prefix(1_024), as: UTF8.self))
        }
        do { return try SettingsChangeView.Member(json: object) } catch {
            return .init(name, failing: "its response is malformed")
        }
    }

    /// Responds to the leader's ``BucketTrial``. The caller has checked the member's certificate.
    func tryBucket(_ body: [UInt8], _ reply: any HTTPReply) {
        guard let service else { return reply.send(AdminResponse.text(503, "the member is starting")) }
        setup.shard.makeFutureWithTask { [node = setup.configuration.node] () -> SettingsChangeView.Member in
            let trial: BucketTrial = try CanonicalJSON.decode(body)
            let editor: SettingsEditor = try await service.withState { $0.files.editor }
            guard !editor.own.suspendsOffsite else { return .init(node, failing: "its file has offsite.suspended") }
            return await trial.run(try await service.withState { _ in editor.offsite(in: trial.state) }, node: node)
        }.assumeIsolated().whenComplete { result in
            switch result {
            case .success(let member): reply.send(AdminResponse.json(member.json))
            case .failure(let error): reply.send(AdminResponse.text(409, "\(error)"))
            }
        }
    }
}
