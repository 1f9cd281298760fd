import Foundation
import NodeSettings
import Synchronization
import TLS

/// Carries a member's configuration through ``CellRestart``, so that an error in its files cannot end a leader that steps down.
///
/// The files contain secrets, so they travel in an anonymous memory file.
package enum LastGoodConfiguration {
    private static let variable: String = "BUSBAR_CONFIGURATION_DESCRIPTOR"
    private static let snapshot: Mutex<FileSnapshot?> = Mutex(nil)

    /// Loads the configuration of the former image of this process, or else the file.
    package static func load(_ file: String) throws -> LoadedConfiguration {
        try inherited().flatMap { LoadedConfiguration.restore(file, from: $0) } ?? LoadedConfiguration(file)
    }

    static func keep(_ loaded: LoadedConfiguration) { snapshot.withLock { $0 = loaded.snapshot } }

    /// Writes the configuration for the next image, and returns the descriptor that must stay open; nil on failure.
    static func export() -> CInt? {
        // Swift's Glibc module does not declare GNU extensions.
        typealias Create = @convention(c) (UnsafePointer<CChar>, CUnsignedInt) -> CInt
        guard let contents = snapshot.withLock({ $0 })?.contents, let symbol = dlsym(nil, "memfd_create"),
            let data = try? JSONEncoder().encode(contents.mapValues { Data($0) })
        else { return nil }
        let descriptor = unsafeBitCast(symbol, to: Create.self)("configuration", 0)
        guard descriptor >= 0, (try? FileHandle(fileDescriptor: descriptor).write(contentsOf: data)) != nil,
            lseek(descriptor, 0, SEEK_SET) == 0
        else { return nil }
        setenv(variable, "\(descriptor)", 1)
        return descriptor
    }

    private static func inherited() -> [String: [UInt8]]? {
        guard let text = getenv(variable), let descriptor = CInt(String(cString: text)) else { return nil }
        unsetenv(variable)
        // An image of an earlier version passes the variable on, but not the file.
        let target = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\(descriptor)")
        guard target?.hasPrefix("/memfd:configuration") == true,
            let data = try? FileHandle(fileDescriptor: descriptor, closeOnDealloc: true).readToEnd()
        else { return nil }
        return (try? JSONDecoder().decode([String: Data].self, from: data))?.mapValues { Array($0) }
    }
}
