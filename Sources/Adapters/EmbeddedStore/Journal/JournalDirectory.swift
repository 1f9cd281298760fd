import Glibc
import StorePorts

/// The names of the journal's files.
enum JournalDirectory {
    /// The path of segment file `index`. The index belongs to the file, not to the segment that the file contains at the
    /// moment.
    static func path(_ index: Int, in directory: String) -> String {
        let digits = String(index)
        let zeros = String(repeating: "0", count: max(0, 6 - digits.utf8.count))
        return "\(directory)/\(zeros)\(digits).segment"
    }

    /// The segment files of a directory, by index. Removes files whose creation was interrupted.
    static func list(_ directory: String) throws(StoreError) -> [(index: Int, path: String)] {
        var found: [(index: Int, path: String)] = []
        for name in try DirectoryEntry.names(in: directory) {
            if name.hasSuffix(".new") {
                unlink("\(directory)/\(name)")
            } else if name.hasSuffix(".segment"), let index = Int(name.dropLast(8)) {
                found.append((index, "\(directory)/\(name)"))
            }
        }
        return found.sorted { $0.index < $1.index }
    }

}
