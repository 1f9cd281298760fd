import SansIO

/// When each stage of a rotation ends.
extension SecretRotator {
    private enum Verdict {
        case waiting([String])
        /// Only the operator is awaited.
        case paused
        case next(HeldSecrets)
    }

    /// How long a stage lasts after all have followed, if certificates have a lifetime.
    private static func overlap(of stage: Rotation.Stage, lifetime: Duration) -> Duration {
        switch stage {
        // Edges that dial only other cells poll for the new root each minute.
        case .distributing, .cancelling: min(.seconds(90), lifetime / 3)
        // Gossip signs with a replaced certificate for up to a minute, and twice as long after two renewals.
        case .switching: min(.seconds(130), lifetime)
        // A new list reaches the connected edges within 10 s.
        case .retiring: min(.seconds(15), lifetime / 3)
        }
    }

    /// Ends the stage of the first rotation that is ready for it.
    func advance(_ rotations: ArraySlice<Rotation>, _ survey: SecretSurvey, done: @escaping () -> Void) {
        guard let rotation = rotations.first, !isStopped else { return done() }
        let wait: ([String], _ isPaused: Bool) -> Void = { [self] reasons, isPaused in
            note(rotation) {
                $0.waitingFor = reasons
                $0.isPaused = isPaused
            }
            advance(rotations.dropFirst(), survey, done: done)
        }
        judge(rotation, survey) { [self] verdict in
            switch verdict {
            case .waiting(let reasons): wait(reasons, false)
            case .paused: wait([], true)
            case .next(let next):
                commit(next) { [self] refusal in
                    if let refusal { return wait([refusal.description], false) }
                    log(rotation, in: next)
                    done()
                }
            }
        }
    }

    private func log(_ rotation: Rotation, in next: HeldSecrets) {
        let stage: String =
            next.rotations.first { $0.id == rotation.id }?.stage.rawValue
            ?? (next.finished.first?.isCancelled == true ? "cancelled" : "complete")
        keeper.log.notice("a rotation has advanced", ["subject": rotation.subject.rawValue, "stage": stage])
    }

    private func note(_ rotation: Rotation, _ change: (inout Progress) -> Void) {
        guard let index = progress.firstIndex(where: { $0.id == rotation.id }) else {
            preconditionFailure("each round has the progress of its rotations")
        }
        change(&progress[index])
    }

    private func judge(_ rotation: Rotation, _ survey: SecretSurvey, completion: @escaping (Verdict) -> Void) {
        // A member with a certificate of a revoked CA could not help to elect the leader that renews it. With any other secret,
        // each majority includes a member that has it.
        let needsAll: Bool = rotation.subject.isAuthority && (rotation.stage != .cancelling || rotation.root != nil)
        let members: [String] = survey.obstacle.map { [$0] } ?? survey.lagging(needsAll: needsAll)
        guard members.isEmpty else { return completion(.waiting(members)) }
        awaitFollowers(of: rotation) { [self] reasons in
            guard reasons.isEmpty, !isStopped else { return completion(.waiting(reasons)) }
            var next: HeldSecrets = survey.held
            switch rotation.stage {
            case .distributing where rotation.isHeld: completion(.paused)
            case .distributing: switchOver(rotation, survey, completion: completion)
            case .switching where rotation.subject == .rootKey: rewrap(rotation, survey, completion: completion)
            case .switching where rotation.subject.isAuthority:
                var retiring: Rotation = rotation
                retiring.stage = .retiring
                next.update(retiring)
                // The copy for a recovery must have a certificate of the new CA before the former one is void.
                afterSafeguard(next, completion)
            case .switching, .retiring, .cancelling:
                next.finish(rotation, isCancelled: rotation.stage == .cancelling, at: clock.wall.milliseconds)
                completion(.next(next))
            }
        }
    }

    private func switchOver(_ rotation: Rotation, _ survey: SecretSurvey, completion: @escaping (Verdict) -> Void) {
        var covering: Rotation = rotation
        // A member that was absent at the start may have another file.
        for (index, new) in rotation.replacements.enumerated() {
            covering.replacements[index].replaced +=
                survey.digests(of: new.secret.kind, user: rotation.user, among: survey.all)
        }
        var next: HeldSecrets = survey.held
        next.switchOver(covering, inFiles: survey.inFiles)
        afterSafeguard(next, completion)
    }

    private func afterSafeguard(_ next: HeldSecrets, _ completion: @escaping (Verdict) -> Void) {
        safeguard { error in
            completion(error.map { .waiting(["the copy for recovery kits cannot be updated: \($0)"]) } ?? .next(next))
        }
    }

    private func rewrap(_ rotation: Rotation, _ survey: SecretSurvey, completion: @escaping (Verdict) -> Void) {
        let finish: (_ isCancelled: Bool) -> Void = { [self] isCancelled in
            var next: HeldSecrets = survey.held
            next.finish(rotation, isCancelled: isCancelled, at: clock.wall.milliseconds)
            completion(.next(next))
        }
        let own: [String] = survey.digests(of: .rootKey, user: nil, among: [survey.own])
        guard own == rotation.replacements.map(\.secret.digest) else {
            // The operator has configured another key meanwhile, which the other members may lack.
            if !own.isEmpty || survey.own.report?.files.isRootKeyExternal == true { return finish(true) }
            return completion(.waiting(["\(keeper.name) cannot read its root key"]))
        }
        encryption.rewrap { error in
            if let error { completion(.waiting(["the store key is not wrapped yet: \(error)"])) } else { finish(false) }
        }
    }

    /// Completes with what the nodes and edges still have to do in this stage.
    private func awaitFollowers(of rotation: Rotation, completion: @escaping ([String]) -> Void) {
        let concernsOthers: Bool = rotation.root != nil || rotation.stage == .switching || rotation.stage == .retiring
        guard rotation.subject.isAuthority, concernsOthers else { return completion([]) }
        guard let issuer = issuer() else { return completion(["\(keeper.name) has not loaded its CAs"]) }
        guard progress.contains(where: { $0.id == rotation.id && $0.hasReloaded }) else {
            return issuer.reload { [self] error in
                if let error { return completion(["\(keeper.name) cannot use its CAs: \(error)"]) }
                note(rotation) { $0.hasReloaded = true }
                awaitFollowers(of: rotation, completion: completion)
            }
        }
        guard rotation.stage != .cancelling else { return completion([]) }
        let awaited: [String] = rotation.subject.kinds.flatMap(issuer.laggards).filter { laggard in
            switch laggard.role {
            case .member: true
            case .otherNode, .connectedEdge: !rotation.isForced
            case .absentEdge: false
            }
        }.map(\.name)
        guard awaited.isEmpty else {
            let what: String = rotation.stage == .switching ? "a new certificate" : "the new roots or lists"
            return completion(["these lack \(what): \(RotationStart.list(awaited, separator: ", "))"])
        }
        // A new leader waits too, because the edges have not all connected to it yet.
        var since: Uptime = clock.uptime
        note(rotation) {
            since = $0.readySince ?? since
            $0.readySince = since
        }
        let overlap: Duration = Self.overlap(of: rotation.stage, lifetime: issuer.lifetime)
        let isOver: Bool = clock.uptime.milliseconds - since.milliseconds >= overlap.milliseconds
        completion(isOver ? [] : ["\(overlap.components.seconds) s for connections to follow"])
    }
}
