import Foundation
import Glibc
import InputFiles
import SansIO
import TemplateTree
import ZipFiles

/// Lists the files of a function's folder in a fixed order, and checks their size before any is read.
///
/// A symbolic link to another place in the folder stays a link, as Node.js needs for `node_modules`. Any other link is replaced by what it
/// leads to, as with code that several functions share.
struct CodeFolder {
    private struct Identity: Equatable {
        var device: dev_t
        var inode: ino_t
    }

    /// They change without a change of the code, and no function needs them.
    private static let leftOut: [String] = [".aws-sam", ".git", "__pycache__"]

    private(set) var entries: [ZipEntry] = []
    private(set) var bytes: Int = 0
    /// What is left out for its secrets, each with the reason.
    private(set) var withheld: [String] = []
    /// The entries that probably have secrets.
    private(set) var suspects: [String] = []
    private let privateFiles: PrivateFiles
    private var visited: Int = 0
    private var ancestors: [Identity] = []

    /// `path` is a folder, or a single file.
    init(_ path: String, without privateFiles: PrivateFiles) throws(TemplateError) {
        self.privateFiles = privateFiles
        if let reason = try privateFiles.reason(toLeaveOut: path, isLink: false) {
            throw TemplateError(line: nil, "\(reason): \(Self.advice)")
        }
        let name: String = InputFile.isFolder(path) ? "" : URL(fileURLWithPath: path).lastPathComponent
        try add(path, as: name, below: "")
    }

    /// `inner` is the path from the nearest folder that a followed link or the user has named.
    private mutating func add(_ path: String, as name: String, below inner: String) throws(TemplateError) {
        visited += 1
        guard visited <= ZipWriter.maximumEntries else {
            throw TemplateError(
                line: nil,
                "it has more than \(ZipWriter.maximumEntries) files and folders: \(Self.advice)"
            )
        }
        var inner: String = inner
        if !inner.isEmpty, let target = Self.target(ofLink: path) {
            let isKept: Bool
            do { isKept = try ZipWriter.keeps(link: inner, to: target) } catch {
                throw TemplateError(line: nil, "\(error)")
            }
            if isKept { return entries.append(ZipEntry(name: name, .link(target: target))) }
            inner = ""
        }
        if !ancestors.isEmpty, let reason = try privateFiles.reason(toLeaveOut: path, isLink: inner.isEmpty) {
            return withheld.append("\(name) is left out, because \(reason)")
        }
        var status: stat = stat()
        guard stat(path, &status) == 0, access(path, R_OK) == 0 else {
            let reason: String = InputFile.lastError
            let link: String = Self.target(ofLink: path).map { ", a link to \($0)," } ?? ""
            throw TemplateError(line: nil, "\(path)\(link) cannot be read: \(reason)")
        }
        switch status.st_mode & S_IFMT {
        case S_IFDIR:
            try addFolder(path, Identity(device: status.st_dev, inode: status.st_ino), as: name, below: inner)
        case S_IFREG:
            guard Int(status.st_size) <= ZipReader.maximumUnpackedBytes - bytes else {
                let limit: Int = ZipReader.maximumUnpackedBytes >> 20
                throw TemplateError(line: nil, "with \(name), it has more than \(limit) MiB: \(Self.advice)")
            }
            bytes += Int(status.st_size)
            if try PrivateFiles.looksSecret(path, size: Int(status.st_size)) { suspects.append(name) }
            entries.append(ZipEntry(name: name, .file(path: path, isExecutable: status.st_mode & 0o111 != 0)))
        default: throw TemplateError(line: nil, "\(path) is a pipe, a socket or a device: remove it")
        }
    }

    private mutating func addFolder(_ path: String, _ identity: Identity, as name: String, below inner: String)
        throws(TemplateError)
    {
        guard !ancestors.contains(identity) else {
            throw TemplateError(line: nil, "a link makes \(path) contain itself: remove that link")
        }
        ancestors.append(identity)
        defer { ancestors.removeLast() }
        let all: [String]
        do { all = try FileManager.default.contentsOfDirectory(atPath: path) } catch {
            throw TemplateError(line: nil, "\(path) cannot be listed: \(error.localizedDescription)")
        }
        let children: [String] = all.filter { !Self.leftOut.contains($0) }.sorted { TextKey($0) < TextKey($1) }
        if children.isEmpty, !name.isEmpty { entries.append(ZipEntry(name: name, .folder)) }
        for child in children {
            try add("\(path)/\(child)", as: Self.joined(name, child), below: Self.joined(inner, child))
        }
    }

    static let advice: String = "name a folder that has only the function's code and its libraries"

    private static func joined(_ folder: String, _ name: String) -> String {
        folder.isEmpty ? name : "\(folder)/\(name)"
    }

    /// Nil if the path is no link.
    private static func target(ofLink path: String) -> String? {
        var status: stat = stat()
        guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFLNK else { return nil }
        var buffer: [CChar] = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count: Int = readlink(path, &buffer, buffer.count)
        return count < 0 ? nil : String(decoding: buffer[..<count].map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
    }
}
