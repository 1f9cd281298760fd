import SansIO

extension KitKeeper.Duties {
    /// Lets the control plane of the same node register the credentials, and revoke the lost nodes.
    package mutating func use(_ plane: ControlPlane, members: @escaping () -> [String]) {
        registerCredentials = { active, withdrawn, held, done in
            plane.setRecoveryCredentials(active: active, revoked: withdrawn, held: held) { result in
                // An issuer of version 0.3.0 knows no credentials. It is asked again each day.
                if case .failure(let refusal) = result, refusal.status == 404 { return done(.success([])) }
                done(result.mapError { $0 })
            }
        }
        revokeOthers = { time, unused, done in
            plane.link.send(.revokeOthers(keeping: members(), before: time.milliseconds, unused: unused)) { result in
                if case .failure(let refusal) = result { done(refusal) } else { done(nil) }
            }
        }
    }
}
