import Backups
import Foundation

/// A run of `busbar init`. The kit is written first and the files are installed from it, so an interrupted run loses no key.
package final class UnfinishedInit {
    package let kit: RecoveryKit
    /// The absolute path of the kit.
    package let kitFile: String

    /// Names the kit until the run is complete. Without it, an old kit in the same place could be taken for this run's.
    private let marker: String
    private let lock: FileHandle

    /// Writes a new kit, unless an interrupted run has left one. It changes nothing if one of the files exists.
    ///
    /// `check` runs before a new kit is written.
    package init(_ fresh: RecoveryKit, kitFile wanted: String, check: () throws -> Void) throws {
        let layout = fresh.layout
        marker = layout.configuration + ".initializing"
        lock = try layout.lockFolder(against: "another `busbar init` is running")
        let earlier = try? TextFile.read(marker)
        if let earlier, RecoveryKit.exists(earlier) {
            (kit, kitFile) = (try RecoveryKit(file: earlier), earlier)
            guard kit.configuration == fresh.configuration else {
                throw RecoveryKit.Failure(
                    "an interrupted `busbar init` had other options; repeat it with those, or delete \(earlier) and the files "
                        + "that `busbar kit show` lists for it"
                )
            }
            return
        }
        var lasting: RecoveryKit = fresh
        lasting.secret = try .make()
        kit = lasting
        kitFile = URL(fileURLWithPath: wanted).standardizedFileURL.path
        if let taken = ([fresh.configuration] + fresh.files).map(\.path).first(where: RecoveryKit.exists) {
            let advice = earlier.map { "put the kit of the interrupted run back at \($0)" }
            throw RecoveryKit.Failure(
                "\(taken) exists, and nothing was changed; \(advice ?? "for another cell, choose a name with --cell")"
            )
        }
        try layout.checkUnused()
        guard !RecoveryKit.exists(kitFile) else {
            throw RecoveryKit.Failure("\(kitFile) exists, and nothing was changed; name another file with --kit")
        }
        try check()
        try DurableFile.write(kitFile, to: marker)
        do {
            try kit.write(to: kitFile)
        } catch {
            unlink(marker)
            throw error
        }
    }

    /// Ends the run, after which `busbar init` refuses the configuration.
    package func complete() { unlink(marker) }
}

extension JoinLayout {
    /// Keeps other commands from installing a node in the configuration's folder while the result exists. `problem` is the error then.
    package func lockFolder(against problem: String) throws -> FileHandle {
        try makeDirectory(folder)
        let descriptor: Int32 = open(folder, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw DurableFile.failure(folder) }
        let lock: FileHandle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else { throw RecoveryKit.Failure(problem) }
        return lock
    }
}
