import Backups
import SansIO
import Simulation

/// Starts faults while a command runs, and ends them.
final class Mishaps {
    /// Set when the operator's command is killed.
    var isInterrupted: Bool = false
    private(set) var counts: [FaultKind: Int] = [:]

    private let installation: Installation
    private let kinds: [FaultKind]
    private var generator: SeededGenerator
    private var timers: [TimerToken] = []
    /// What ends each fault that lasts, by its number.
    private var remedies: [Int: () -> Void] = [:]
    private var lastFault: Int = 0

    private var world: World { installation.world }

    init(_ installation: Installation, kinds: [FaultKind]) {
        self.installation = installation
        self.kinds = kinds
        generator = installation.world.generator(for: "mishaps")
    }

    func allows(_ kind: FaultKind) -> Bool { kinds.contains(kind) }

    /// May start a fault or two within the next seconds, most of them at the site of a command or at the issuing cell.
    func threaten(_ site: Site?) {
        while generator.chance(0.3), let kind = generator.pick(kinds.filter { $0 != .pause }) {
            let delay: Duration = .microseconds(generator.below(4_000 << generator.below(10)))
            let likely: [Site] = [site, site, installation.site(Installation.issuingCell)].compactMap { $0 }
            let candidates: [Site] = generator.chance(0.85) ? likely : installation.present
            guard let victim = generator.pick(candidates) else { return }
            timers.append(world.after(delay) { [self] in strike(kind, at: victim) })
        }
    }

    /// Stops machines until ``heal()``.
    func switchOff(_ hosts: [Host]) {
        installation.say("fault: \(hosts.map(\.name)) are switched off")
        counts[.pause, default: 0] += 1
        for host in hosts { host.stop() }
        last(nil) { for host in hosts { host.start() } }
    }

    func heal() {
        for timer in exchange(&timers, with: []) { world.cancel(timer) }
        for number in remedies.keys.sorted() { end(number) }
        isInterrupted = false
    }

    private func last(_ duration: Duration?, remedy: @escaping () -> Void) {
        lastFault += 1
        remedies[lastFault] = remedy
        installation.changes += 1
        guard let duration else { return }
        timers.append(world.after(duration) { [self, lastFault] in end(lastFault) })
    }

    private func end(_ number: Int) {
        remedies.removeValue(forKey: number)?()
        installation.changes += 1
    }

    private func strike(_ kind: FaultKind, at site: Site) {
        let running: [Host] = site.hosts.filter { $0.process != nil && $0.site === site }
        guard let one = generator.chance(0.7) ? site.leader?.process.host : generator.pick(running) else { return }
        let hosts: [Host] = generator.chance(0.25) ? running : [one]
        let duration: Duration = .milliseconds(100 + generator.below(250 << generator.below(7)))
        let isVariant: Bool = generator.chance(0.3)
        counts[kind, default: 0] += 1
        func say(_ text: String) { installation.say("fault: \(text), at \(hosts.map(\.name)), for \(duration)") }
        switch kind {
        case .crash where isVariant:
            installation.say("fault: the command is killed")
            isInterrupted = true
        case .crash:
            say("a crash")
            for host in hosts { host.stop() }
            last(duration) { for host in hosts { host.start() } }
        case .leave:
            installation.say("fault: the leader of \(site.name) hands over")
            site.depose()
        case .partition where isVariant, .loss where isVariant:
            say(kind == .loss ? "the bucket's responses are lost" : "the bucket is away")
            let bucket: MemoryBucket? = site.leader?.bucket
            bucket?.setFaults { _ in kind == .loss ? .lostResponse : .unavailable }
            last(duration) { bucket?.setFaults { _ in nil } }
        case .partition:
            say("a partition")
            let inside: [Machine] = hosts.map(\.machine)
            let outside: [Machine] = world.machines.filter { machine in !inside.contains { $0 === machine } }
            world.network.part(inside, outside)
            last(duration) { [world] in world.network.heal(inside, outside) }
        case .disk:
            say("the disk fails")
            for host in hosts { host.isDiskFailing = true }
            last(duration) { for host in hosts { host.isDiskFailing = false } }
        case .loss:
            installation.say("fault: responses are lost, for \(duration)")
            installation.network.responseLoss = 0.5
            last(duration) { [installation] in installation.network.responseLoss = 0 }
        case .skew:
            let seconds: Int = generator.below(isVariant ? 7_200 : 300)
            one.machine.clockOffset = .seconds(generator.chance(0.5) ? seconds : -seconds)
            installation.say("fault: the clock of \(one.name) is off by \(one.machine.clockOffset), for \(duration)")
            last(duration) { one.machine.clockOffset = .zero }
        default: preconditionFailure("\(kind.rawValue) is no fault of this workload")
        }
    }
}
