/// Why a zip is refused, or cannot be unpacked.
package struct ZipError: Error, Equatable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }

    init(_ path: [UInt8], _ problem: String) {
        description = "\(String(decoding: path.prefix(200), as: UTF8.self).debugDescription) \(problem)"
    }
}

/// The paths of a zip. It admits only entries that stay inside the folder, in whichever order they are unpacked.
///
/// Paths are compared as bytes, because in a `String` a combining mark would hide the `/` before it.
struct ZipLayout {
    /// Files, links and folders, including the folders that paths imply.
    static let maximumEntries: Int = 100_000
    static let maximumPathBytes: Int = 1_024
    private static let maximumNameBytes: Int = 255
    private static let slash: UInt8 = UInt8(ascii: "/")
    private static let parent: ArraySlice<UInt8> = ArraySlice("..".utf8)
    private static let current: ArraySlice<UInt8> = ArraySlice(".".utf8)

    private var isFolder: [[UInt8]: Bool] = [:]

    /// Adds an entry. Returns the folders to create for it, from the top, and its path unless it is a folder itself.
    mutating func add(_ name: [UInt8]) throws(ZipError) -> (folders: [[UInt8]], path: [UInt8]?) {
        // Some tools on Windows write backslashes.
        let text = name.map { $0 == UInt8(ascii: "\\") ? Self.slash : $0 }
        let parts = Self.parts(of: text)
        guard text.first != Self.slash, !parts.contains(Self.parent) else { throw ZipError(name, "leaves the folder") }
        guard text.count <= Self.maximumPathBytes, parts.allSatisfy({ $0.count <= Self.maximumNameBytes }) else {
            throw ZipError(name, "is too long a path")
        }
        let namesFolder = text.last == Self.slash
        guard namesFolder || !parts.isEmpty else { throw ZipError(name, "is not the name of a file") }
        let path = Array(parts.joined(separator: [Self.slash]))
        var folders: [[UInt8]] = []
        var folder = namesFolder ? path : Self.folder(of: path)
        while !folder.isEmpty, isFolder[folder] != true {
            guard isFolder.updateValue(true, forKey: folder) == nil else {
                throw ZipError(name, "is inside a file or a link")
            }
            folders.append(folder)
            folder = Self.folder(of: folder)
        }
        guard namesFolder || isFolder.updateValue(false, forKey: path) == nil else {
            throw ZipError(name, "occurs twice")
        }
        guard isFolder.count <= Self.maximumEntries else { throw Self.tooManyEntries }
        return (folders.reversed(), namesFolder ? nil : path)
    }

    static let tooManyEntries: ZipError = ZipError("it has more than \(maximumEntries) files and folders")

    /// A target may climb only at its beginning, through the real folders above the link. A later `..` could follow another link.
    static func staysInside(link path: [UInt8], to target: [UInt8]) throws(ZipError) -> Bool {
        guard !target.isEmpty, !target.contains(0) else { throw ZipError(path, "is a link without a valid target") }
        let steps = parts(of: target)
        let climbs = steps.prefix { $0 == parent }.count
        return target.first != slash && climbs < parts(of: path).count && !steps[climbs...].contains(parent)
    }

    private static func parts(of path: [UInt8]) -> [ArraySlice<UInt8>] {
        path.split(separator: slash).filter { $0 != current }
    }

    private static func folder(of path: [UInt8]) -> [UInt8] { Array(path[..<(path.lastIndex(of: slash) ?? 0)]) }
}
