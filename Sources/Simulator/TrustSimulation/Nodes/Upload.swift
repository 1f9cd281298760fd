import Backups
import MemoryNode
import MemoryPorts
import SansIO
import ServiceKit
import Simulation
import StorePorts

/// Runs the product's uploader for a leader. A change or a checkpoint is the place of the store's image.
///
/// `@unchecked Sendable`: a world has one thread.
final class Upload: UploadSource, @unchecked Sendable {
    private unowned let leadership: Leadership
    private let site: Site
    private let clock: RoleClock
    private var uploader: Uploader?
    private var stream: UInt64?
    private var isAwake: Bool = false

    static let checkpointFile: String = "store"
    static let retention: Duration = .seconds(200 * 86_400)

    init(of leadership: Leadership, to bucket: MemoryBucket) {
        self.leadership = leadership
        site = leadership.site
        clock = RoleClock(leadership.clock.machine)
        let tools: BackupTools = site.installation.tools
        var ports: UploadPorts = UploadPorts(
            source: self,
            isOfCell: site.role == .node,
            tools: tools,
            open: { bucket },
            key: { [unowned leadership] in leadership.storeKey },
            backupKeys: leadership.keyring.shared,
            wrap: { [files = leadership.process.files] in tools.cipher.wrap($0, rootKey: files.contents.rootKeys[0]) },
            clock: { [clock] in clock.now },
            onSuperseded: { [site] _ in site.supersede() }
        )
        ports.switching = SwitchPorts(
            pause: { [unowned self] in try pause(for: $0) },
            restart: { [clock, site] reason in clock.after(.zero) { site.depose(because: reason) } }
        )
        uploader = Uploader(
            leadership.plane.facts.successions.set.incarnation,
            policy: UploadPolicy(interval: .seconds(1), retention: Self.retention),
            ports: ports,
            writer: clock.machine.generator.next(),
            log: leadership.ports.log
        )
        clock.after(.zero) { [self] in tick() }
    }

    /// Whether a restore would give the present store, and the present keys.
    var isCurrent: Bool {
        guard let status = uploader?.status else { return false }
        return status.hasStoredKeys && status.checkpoint != nil && status.recoveryPoint?.index == lastIndex
    }

    var failures: [String] { uploader?.status.failures.values.sorted() ?? [] }

    private var lastIndex: UInt64 { UInt64(site.log.count - 1) }

    /// The threads of a node poll several times a second. Here, steps follow changes, and are otherwise rare.
    func wake() {
        guard !isAwake else { return }
        isAwake = true
        clock.after(.seconds(1)) { [self] in
            isAwake = false
            step()
        }
    }

    private func tick() {
        clock.after(.seconds(10)) { [self] in tick() }
        step()
    }

    private func step() {
        guard let uploader, !uploader.isOver else { return }
        uploader.stepCheckpoints()
        uploader.stepChanges()
        uploader.stepWatch()
        let dates: [Timestamp?] = [uploader.status.checkpoint?.time, uploader.status.recoveryPoint?.time]
        for case let date? in dates { site.latestUpload = max(site.latestUpload, date) }
        site.installation.changes += 1
        if !isCurrent || !leadership.isServing { wake() }
    }

    private func pause(for row: PlannedSwitch) throws {
        guard site.hasQuorum(leadership.process), !leadership.hasLostWrites else {
            throw StoreError(.closed, "the node does not lead any more")
        }
        guard !leadership.process.host.isDiskFailing else { throw StoreError(.failed, "the disk fails") }
        leadership.pause()
        let store: MemoryStore = .offline(site.image)
        try store.overwrite([row.change])
        site.commit(store.offlineImage)
    }

    func stop() {
        uploader?.stop()
        uploader = nil
        clock.end()
    }

    func checkpoint(begun: (_ stream: UInt64, _ start: UInt64) -> Void) -> UploadCheckpoint {
        let present: UInt64 = stream ?? clock.machine.generator.next()
        stream = present
        begun(present, lastIndex)
        return UploadCheckpoint(stream: present, start: lastIndex, end: lastIndex, time: clock.now) {
            [place = site.place] in
            MemoryCheckpoint([Self.checkpointFile: place]).contents
        }
    }

    func changes(of stream: UInt64, after number: UInt64, bytes: Int) -> UploadRun? {
        guard stream == self.stream else { return nil }
        let isComplete: Bool = !leadership.hasLostWrites && site.hasQuorum(leadership.process)
        return UploadRun(first: number + 1, changes: Array(site.log.dropFirst(Int(number) + 1)), isComplete: isComplete)
    }

    func resume(_ stream: UInt64, after tail: UploadRun) -> Bool {
        guard site.log.dropFirst(Int(tail.first)).starts(with: tail.changes) else { return false }
        self.stream = stream
        return true
    }
}
