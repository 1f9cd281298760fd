import ClientSettings
import InputFiles
import SansIO
import StackResources
import TemplateTree
import WorkerProtocol
import ZipFiles

/// Packs the code of functions from this machine's files. Each path is packed once, so a deployment uploads what its plan has seen.
package final class LocalCode: CodeSource {
    /// Smaller code is not compressed, so its digest is the same with every build of zlib.
    private static let compressionThreshold: Int = 1 << 20

    private static let maximumNamedSuspects: Int = 10

    private let folder: String
    private let warn: (String) -> Void
    private let functions: [FunctionSource]
    private var privateFiles: PrivateFiles = PrivateFiles()
    private var archives: [TextKey: CodeArchive] = [:]

    /// Relative paths begin in `folder`. `warn` hears of the files with secrets, whether they are left out or not.
    package convenience init(folder: String, warn: @escaping (String) -> Void = { _ in }) {
        self.init(folder: folder, functions: [], warn: warn)
    }

    /// The code of `functions` is refused if it needs a build.
    init(folder: String, functions: [FunctionSource], warn: @escaping (String) -> Void) {
        self.folder = folder
        self.functions = functions
        self.warn = warn
    }

    /// Keeps the files from which the command reads parameters or credentials out of every zip that it makes.
    func withhold(_ paths: [String]) {
        precondition(archives.isEmpty, "the command reads its inputs before it packs code")
        for path in paths { privateFiles.add(input: path) }
    }

    package func archive(at path: String) throws(TemplateError) -> CodeArchive {
        if let known = archives[TextKey(path)] { return known }
        do {
            let archive: CodeArchive = try pack(path)
            archives[TextKey(path)] = archive
            return archive
        } catch {
            throw TemplateError(line: nil, "the code at \(path) cannot be used: \(error.message)")
        }
    }

    package func archive(ofFile name: String, containing text: String) throws(TemplateError) -> CodeArchive {
        try Self.archive(of: [ZipEntry(name: name, .text(text))], bytes: text.utf8.count)
    }

    private func pack(_ given: String) throws(TemplateError) -> CodeArchive {
        let path: String = given.hasBytePrefix("/") ? given : "\(folder)/\(given)"
        guard !path.utf8.contains(0) else { throw TemplateError(line: nil, "no path has the character NUL") }
        let lowercased: String = path.lowercased()
        if lowercased.hasSuffix(".zip") || lowercased.hasSuffix(".jar"), !InputFile.isFolder(path) {
            let bytes: [UInt8] = try StackFile.bytes(at: path, maximumBytes: FunctionCode.maximumZipBytes)
            if let fault = ZipReader.fault(in: bytes) {
                throw TemplateError(line: nil, "\(fault); build the zip again")
            }
            return Self.archive(ofZip: bytes)
        }
        try checkBuild(of: given)
        let files: CodeFolder = try CodeFolder(path, without: privateFiles)
        for remark in files.withheld { warn("the code at \(given): \(remark)") }
        if !files.suspects.isEmpty {
            let others: Int = files.suspects.count - Self.maximumNamedSuspects
            let names: String = files.suspects.prefix(Self.maximumNamedSuspects).joined(separator: ", ")
            warn(
                "the code at \(given) is uploaded with files that usually have secrets: "
                    + "\(names)\(others > 0 ? " and \(others) more" : ""). Move them unless the function needs them"
            )
        }
        guard !files.entries.isEmpty else {
            throw TemplateError(line: nil, "the folder is empty: build the code, or correct the path")
        }
        return try Self.archive(of: files.entries, bytes: files.bytes)
    }

    private func checkBuild(of path: String) throws(TemplateError) {
        var list: String?
        for function in functions where TextKey(function.path) == TextKey(path) {
            if let sign = try function.signOfMissingBuild() {
                let advice: String = "Run sam build and deploy the project's folder, or name the built code"
                throw TemplateError(line: nil, "it needs a build, because \(sign). \(advice)")
            }
            if list == nil { list = try function.listOfMissingLibraries() }
        }
        guard let list else { return }
        warn("the code at \(path) lacks the libraries of its \(list). Run sam build, unless the workers have them")
    }

    private static func archive(of entries: [ZipEntry], bytes: Int) throws(TemplateError) -> CodeArchive {
        let zip: [UInt8]
        do { zip = try ZipWriter.zip(entries, isCompressed: bytes > compressionThreshold) } catch {
            throw TemplateError(line: nil, error.description)
        }
        guard zip.count <= FunctionCode.maximumZipBytes else {
            let limit: Int = FunctionCode.maximumZipBytes >> 20
            throw TemplateError(line: nil, "its zip has more than \(limit) MiB: \(CodeFolder.advice)")
        }
        return archive(ofZip: zip)
    }

    private static func archive(ofZip bytes: [UInt8]) -> CodeArchive {
        CodeArchive(bytes: bytes, sha256: Base64.encode(OpenSSLDigest.sha256(bytes)))
    }
}
