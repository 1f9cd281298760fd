import Foundation
import NodeSettings
import RootKeys
import Synchronization
import TLS

/// Carries a member's configuration through ``CellRestart``, so that an error in its files cannot end a leader that steps down.
///
/// The files contain secrets, so they travel in an anonymous memory file.
package enum LastGoodConfiguration {
    private struct Contents: Codable {
        var files: [String: Data]
        /// A reload removes users also if the file has errors elsewhere, so these may be newer than the files.
        var adminAccess: AdminAccess
        var storeKey: Data?
    }

    private static let variable: String = "BUSBAR_CONFIGURATION_DESCRIPTOR"
    private static let kept: Mutex<Contents?> = Mutex(nil)
    /// Travels too, so that a leader that steps down can lead again while the holder of the root key is unreachable.
    package static let storeKey: Mutex<StoreKey?> = Mutex(nil)

    /// Loads the configuration of the former image of this process, or else the file.
    package static func load(_ file: String) throws -> LoadedConfiguration {
        guard let contents = inherited(),
            var loaded = LoadedConfiguration.restore(file, from: contents.files.mapValues { Array($0) })
        else { return try LoadedConfiguration(file) }
        loaded.configuration.adminAccess = contents.adminAccess
        storeKey.withLock { $0 = contents.storeKey.map { StoreKey(bytes: Array($0)) } }
        return loaded
    }

    package static func keep(_ loaded: LoadedConfiguration, adminAccess: AdminAccess) {
        let files = loaded.snapshot.contents.mapValues { Data($0) }
        kept.withLock { $0 = Contents(files: files, adminAccess: adminAccess) }
    }

    /// Writes the configuration for the next image, and returns the descriptor that must stay open; nil on failure.
    static func export() -> CInt? {
        // Swift's Glibc module does not declare GNU extensions.
        typealias Create = @convention(c) (UnsafePointer<CChar>, CUnsignedInt) -> CInt
        var contents = kept.withLock { $0 }
        contents?.storeKey = storeKey.withLock { $0.map { Data($0.bytes) } }
        guard let contents, let symbol = dlsym(nil, "memfd_create"),
            let data = try? JSONEncoder().encode(contents)
        else { return nil }
        let descriptor = unsafeBitCast(symbol, to: Create.self)("configuration", 0)
        guard descriptor >= 0, (try? FileHandle(fileDescriptor: descriptor).write(contentsOf: data)) != nil,
            lseek(descriptor, 0, SEEK_SET) == 0
        else { return nil }
        setenv(variable, "\(descriptor)", 1)
        return descriptor
    }

    private static func inherited() -> Contents? {
        guard let text = getenv(variable), let descriptor = CInt(String(cString: text)) else { return nil }
        unsetenv(variable)
        // An image of an earlier version passes the variable on, but not the file.
        let target = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\(descriptor)")
        guard target?.hasPrefix("/memfd:configuration") == true,
            let data = try? FileHandle(fileDescriptor: descriptor, closeOnDealloc: true).readToEnd()
        else { return nil }
        return try? JSONDecoder().decode(Contents.self, from: data)
    }
}
