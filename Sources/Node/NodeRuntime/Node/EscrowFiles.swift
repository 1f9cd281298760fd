import Backups
import Foundation
import NodeSettings
import SansIO

/// Reads the files of the escrow for a `KitKeeper`, and tells it when they or the record of this machine's kit change. Operators,
/// renewals and rotations all write them, so it looks instead of relying on each. Belongs to the shard.
final class EscrowFiles: EscrowPort {
    private let file: String
    private let side: any SidePort
    private let clock: any ClockPort
    private weak var keeper: KitKeeper?
    /// What the last reading has used.
    private var paths: [String] = []
    private var versions: [Int] = []
    private var isStopped: Bool = false

    init(of file: String, side: any SidePort, clock: any ClockPort) {
        self.file = file
        self.side = side
        self.clock = clock
    }

    func read(group: GroupRecord?, completion: @escaping (Result<[UInt8], any Error>) -> Void) {
        side.run { [file] in
            Result {
                try EscrowReading(
                    configuration: file,
                    environment: ProcessInfo.processInfo.environment,
                    group: group
                )
            }
        } then: { [self] result in
            if case .success(let reading) = result { paths = reading.paths }
            completion(result.map(\.content))
        }
    }

    func watch(for keeper: KitKeeper) {
        self.keeper = keeper
        look()
    }

    func stop() { isStopped = true }

    private func look() {
        guard !isStopped else { return }
        side.run { [file, paths, versions] () -> Change? in
            let found: [Int] = ([file, KitRecord.path(beside: file)] + paths).flatMap(Self.version)
            return found == versions ? nil : Change(versions: found, kit: KitRecord.recipient(beside: file))
        } then: { [self] change in
            guard !isStopped, let keeper else { return }
            if let change {
                versions = change.versions
                keeper.refreshEscrow()
                // A refusal is final, and a failure of the store ends the leader, whose next start offers the kit again.
                if let kit: KitRecipient = change.kit { keeper.register(kit, isFromFile: true) { _ in } }
            }
            let pause: Duration = .seconds(keeper.table.kits.isEmpty ? 5 : 1)
            _ = clock.schedule(after: pause, for: .node) { [weak self] in self?.look() }
        }
    }

    private struct Change: Sendable {
        let versions: [Int]
        let kit: KitRecipient?
    }

    private static func version(of path: String) -> [Int] {
        var facts: stat = stat()
        guard stat(path, &facts) == 0 else { return [0] }
        return [Int(truncatingIfNeeded: facts.st_ino), facts.st_size, facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec]
    }
}
