import Foundation
import Synchronization

/// Folders that tests of this process share, or whose paths outlive their makers; they go when the process ends.
package enum TemporaryFolders {
    private static let made = Mutex<[URL]>([])

    /// Makes a folder whose name begins with `prefix`.
    package static func make(_ prefix: String) throws -> URL {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("\(prefix)-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        let isFirst = made.withLock { folders in
            folders.append(folder)
            return folders.count == 1
        }
        if isFirst { atexit { TemporaryFolders.removeAll() } }
        return folder
    }

    private static func removeAll() {
        for folder in made.withLock({ $0 }) { try? FileManager.default.removeItem(at: folder) }
    }
}
