import SansIO

/// How the rotation of the root key has ended.
package enum RootKeyOutcome: Equatable, Sendable {
    case rotated
    /// Vault or KMS holds the key, so nothing was done.
    case external
}

/// What operators ask of the leader. Each order can be repeated.
extension SecretRotator {
    package typealias Completion<Value> = (Result<Value, RotationRefusal>) -> Void

    private static let maximumWaiting: Int = 16

    /// As of the last round.
    package var status: RotationStatus {
        var status: RotationStatus = RotationStatus(finished: keeper.held.finished)
        status.rotations = keeper.held.rotations.map { rotation in
            let seen: Progress? = progress.first { $0.id == rotation.id && $0.stage == rotation.stage }
            return RotationStatus.Entry(
                id: rotation.id,
                subject: rotation.subject,
                user: rotation.user,
                stage: rotation.stage,
                started: rotation.started,
                isPaused: rotation.isHeld && seen?.isPaused == true,
                waitingFor: seen?.waitingFor ?? [],
                root: rotation.root
            )
        }
        if let latest, latest.held.version > 0 { status.behind = latest.lagging(needsAll: true) }
        status.isRootKeyExternal = latest?.own.report?.files.isRootKeyExternal ?? false
        return status
    }

    /// The status once this leader knows that it has the latest secrets.
    package func survey(completion: @escaping Completion<RotationStatus>) {
        guard latest?.obstacle != nil || latest == nil || isStopped else {
            hurry()
            return completion(.success(status))
        }
        decide(completion) { [self] _, finish in finish(.success(status)) }
    }

    /// What an ``AuthorityForge`` needs.
    package func authorities() throws -> PresentAuthorities {
        guard let issuer = issuer() else { throw RotationRefusal(RotationStart.noIssuer) }
        return try issuer.authorities()
    }

    /// Checks an order, and changes nothing.
    package func preview(_ order: RotationOrder, completion: @escaping Completion<RotationPreview>) {
        decide(completion) { [self] survey, finish in
            prepare(order, survey) { start, result in
                finish(result.map { _ in RotationPreview(consequences: start.consequences) })
            }
        }
    }

    /// Begins a rotation. If the leader fails at once, the next one may not know it: then repeat the order.
    package func begin(_ order: RotationOrder, completion: @escaping Completion<RotationStatus>) {
        begin(order, repeatsCancelled: false, completion: completion)
    }

    private func begin(_ order: RotationOrder, repeatsCancelled: Bool, completion: @escaping Completion<RotationStatus>)
    {
        decide(completion) { [self] survey, finish in
            let ended: [FinishedRotation] = survey.held.finished.filter { !repeatsCancelled || !$0.isCancelled }
            let known: [String] = survey.held.rotations.map(\.id) + ended.map(\.id)
            guard !known.contains(order.id) else { return finish(.success(status)) }
            prepare(order, survey) { [self] _, result in
                switch result {
                case .failure(let refusal): finish(.failure(refusal))
                case .success(var next):
                    next.finished.removeAll { $0.id == order.id }
                    commit(next, logging: "a rotation begins", order.subject, finish)
                }
            }
        }
    }

    /// Lets a rotation go on, or holds it before the switch.
    package func proceed(id: String, isHeld: Bool, isForced: Bool, completion: @escaping Completion<RotationStatus>) {
        change(id, logging: "a rotation goes on", completion) { rotation, _ in
            guard rotation.subject.isAuthority || !isForced else {
                throw RotationRefusal("only the rotation of a CA can be forced")
            }
            rotation.isHeld = isHeld && rotation.stage == .distributing
            rotation.isForced = isForced || rotation.isForced
        }
    }

    /// Gives a rotation up before its switch.
    package func cancel(id: String, completion: @escaping Completion<RotationStatus>) {
        change(id, logging: "a rotation is being cancelled", completion) { rotation, survey in
            guard rotation.stage == .distributing || rotation.stage == .cancelling else {
                throw RotationRefusal("the members use the new secret already; complete the rotation")
            }
            // A former leader may have switched without telling anybody, and then depends on the new root.
            let absent: [String] = survey.others.filter(\.isAbsent).map(\.name)
            guard rotation.root == nil || absent.isEmpty else {
                throw RotationRefusal("start or remove \(absent.joined(separator: ", ")) first")
            }
            rotation.stage = .cancelling
            rotation.isHeld = false
        }
    }

    /// Completes when only a key that was generated for this id opens the store. It first completes an unfinished rotation.
    ///
    /// It fails if the rotation is cancelled meanwhile. The next call begins that again.
    package func rotateRootKey(id: String, completion: @escaping Completion<RootKeyOutcome>) {
        rotateRootKey(id: id, hasBegun: false, completion: completion)
    }

    private func rotateRootKey(id: String, hasBegun: Bool, completion: @escaping Completion<RootKeyOutcome>) {
        survey { [self] result in
            let status: RotationStatus
            do throws(RotationRefusal) { status = try result.get() } catch { return completion(.failure(error)) }
            if status.isRootKeyExternal { return completion(.success(.external)) }
            if let end = status.finished.first(where: { $0.id == id }), hasBegun || !end.isCancelled {
                return completion(end.isCancelled ? .failure(RotationRefusal("it was cancelled")) : .success(.rotated))
            }
            let running: Rotation? = keeper.held.rotations.first { $0.subject == .rootKey }
            let isOwn: Bool = running == nil || running?.id == id
            let again: () -> Void = { [self] in rotateRootKey(id: id, hasBegun: isOwn, completion: completion) }
            let next: Completion<RotationStatus> = { result in
                if case .failure(let refusal) = result { completion(.failure(refusal)) } else { again() }
            }
            guard let running else {
                return begin(RotationOrder(id: id, subject: .rootKey), repeatsCancelled: true, completion: next)
            }
            if running.isHeld { return proceed(id: running.id, isHeld: false, isForced: false, completion: next) }
            waiters.append(again)
        }
    }

    /// Runs work in a round in which this member is known to have the latest secrets.
    private func decide<Value>(
        _ completion: @escaping Completion<Value>,
        _ work: @escaping (SecretSurvey, _ finish: @escaping Completion<Value>) -> Void
    ) {
        guard waitingTasks < Self.maximumWaiting else {
            return completion(.failure(RotationRefusal("too many orders are waiting", isTemporary: true)))
        }
        enqueue { [self] survey, done in
            let finish: Completion<Value> = { result in
                done()
                completion(result)
            }
            guard let obstacle = isStopped ? "the node is stopping" : survey.obstacle else {
                return work(survey, finish)
            }
            finish(.failure(RotationRefusal(obstacle, isTemporary: true)))
        }
    }

    private func prepare(
        _ order: RotationOrder,
        _ survey: SecretSurvey,
        completion: @escaping (RotationStart, Result<HeldSecrets, RotationRefusal>) -> Void
    ) {
        keeper.side.run { [files = keeper.files, subject = order.subject] in
            Result {
                RotationStart.Material(
                    configured: try subject.kinds.filter { $0 != .adminToken }.compactMap(files.configured),
                    rootKey: subject == .rootKey ? try files.makeRootKey() : nil
                )
            }
        } then: { [self] material in
            let start: RotationStart = RotationStart(
                order: order,
                survey: survey,
                issuer: issuer(),
                isEncrypted: encryption.isOn(),
                now: clock.wall
            )
            completion(start, Result { try start.begin(with: material.get()) }.mapError(Self.refusal))
        }
    }

    private func change(
        _ id: String,
        logging message: String,
        _ completion: @escaping Completion<RotationStatus>,
        _ edit: @escaping (inout Rotation, SecretSurvey) throws -> Void
    ) {
        decide(completion) { [self] survey, finish in
            guard var rotation = survey.held.rotations.first(where: { $0.id == id }) else {
                let isFinished: Bool = survey.held.finished.contains { $0.id == id }
                return finish(isFinished ? .success(status) : .failure(RotationRefusal("no rotation has this id")))
            }
            do { try edit(&rotation, survey) } catch { return finish(.failure(Self.refusal(error))) }
            var next: HeldSecrets = survey.held
            next.update(rotation)
            guard next != survey.held else { return finish(.success(status)) }
            commit(next, logging: message, rotation.subject, finish)
        }
    }

    private func commit(
        _ next: HeldSecrets,
        logging message: String,
        _ subject: Rotation.Subject,
        _ finish: @escaping Completion<RotationStatus>
    ) {
        commit(next) { [self] refusal in
            if let refusal { return finish(.failure(refusal)) }
            keeper.log.notice(message, ["subject": subject.rawValue])
            finish(.success(status))
        }
    }

    private static func refusal(_ error: any Error) -> RotationRefusal {
        error as? RotationRefusal ?? RotationRefusal("\(error)")
    }
}
