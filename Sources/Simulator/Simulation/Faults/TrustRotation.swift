/// Replaces the certificate authority of a whole world as an operator does. First every machine also trusts the next
/// authority, then each gets a certificate from it, and then the former one is no longer trusted. Each step reaches the
/// machines one after the other, within a third of the time for the step.
final class TrustRotation {
    private unowned let injector: FaultInjector
    private let former: UInt64
    private let next: UInt64
    private var isOver = false
    private static let step = Duration.seconds(90)

    init(_ injector: FaultInjector, to next: UInt64) {
        self.injector = injector
        self.next = next
        former = next - 1
    }

    /// The total duration.
    static let length = step * 3

    func begin() {
        eachSoon { [self] in trust($0) }
        injector.world.after(Self.step) { [self] in
            guard !isOver else { return }
            eachSoon { [self] in renew($0) }
        }
        injector.world.after(Self.step * 2) { [self] in
            guard !isOver else { return }
            eachSoon { [self] machine in
                machine.trustedAuthorities = [next]
                injector.world.network.certificates.changed(machine)
            }
        }
    }

    /// Completes the rotation at once: machines without the next authority and its certificate get them. The former
    /// authority may stay trusted.
    func end() {
        isOver = true
        for machine in injector.world.machines { trust(machine) }
        for machine in injector.world.machines { renew(machine) }
    }

    private func trust(_ machine: Machine) {
        guard !machine.trustedAuthorities.contains(next) else { return }
        machine.trustedAuthorities.insert(next)
        injector.world.network.certificates.changed(machine)
    }

    private func renew(_ machine: Machine) {
        guard machine.certificate.authority != next else { return }
        injector.world.network.certificates.renew(machine, authority: next)
    }

    private func eachSoon(_ action: @escaping (Machine) -> Void) {
        for machine in injector.world.machines {
            injector.world.after(.milliseconds(injector.generator.below(30_000))) { [self] in
                if !isOver { action(machine) }
            }
        }
    }
}
