import EventModel
import Foundation
import InputFiles
import StackExport
import TextFiles

/// Writes the templates of an export, and says what the user must do next.
package struct ExportFiles {
    private static let standardOutput: String = "-"

    private let path: String
    private let overwrites: Bool
    private let isJSON: Bool

    /// Refuses a path that cannot be written, before an account is read in vain.
    package init(path: String, overwrites: Bool, isJSON: Bool) throws(StackFailure) {
        self.path = path
        self.overwrites = overwrites
        self.isJSON = isJSON
        guard path != Self.standardOutput else {
            if isJSON {
                throw StackFailure("With --json, standard output has the report. Name a file for the template.")
            }
            return
        }
        try check(path)
        let folder: String = URL(fileURLWithPath: path).deletingLastPathComponent().path
        guard access(folder, W_OK | X_OK) == 0 else { throw Self.unwritable(path) }
    }

    package func write(_ export: AccountExport, console: any StackConsole) throws(StackFailure) {
        let remarks: [String] = ExportRemark.lines(of: export.remarks)
        guard !export.templates.isEmpty else {
            throw StackFailure("Nothing was written, since nothing can be exported. Check --region.", details: remarks)
        }
        let paths: [String] = export.templates.indices.map(path)
        if path == Self.standardOutput {
            guard paths.count == 1 else {
                throw StackFailure("The export needs \(paths.count) templates. Name a file.")
            }
            for line in export.templates[0].text.split(separator: "\n", omittingEmptySubsequences: false).dropLast() {
                console.show(String(line))
            }
        } else {
            for file in paths { try check(file) }
            try store(export.templates, at: paths)
        }
        guard !isJSON else { return console.show(Self.report(export, paths: paths).text) }
        for line in remarks + summary(of: export, paths: paths) { console.say(line) }
    }

    /// `shop.yaml`, `shop-2.yaml` and so on.
    private func path(ofPart index: Int) -> String {
        guard index > 0 else { return path }
        let ending: String = [".yaml", ".yml"].first { path.hasSuffix($0) } ?? ""
        return "\(path.dropLast(ending.count))-\(index + 1)\(ending)"
    }

    private func check(_ file: String) throws(StackFailure) {
        guard !file.isEmpty else { throw StackFailure("Name a file for the template.") }
        var status: stat = stat()
        guard lstat(file, &status) == 0 else { return }
        guard status.st_mode & S_IFMT == S_IFREG else {
            throw StackFailure("\(file) is not a regular file. Name another, or - for standard output.")
        }
        guard overwrites else { throw StackFailure("\(file) exists already. Name another file, or add --force.") }
    }

    /// No file changes until all are written.
    private func store(_ templates: [ExportedTemplate], at paths: [String]) throws(StackFailure) {
        let drafts: [String] = paths.map { "\($0).\(getpid()).partial" }
        defer { for draft in drafts { unlink(draft) } }
        for index in paths.indices {
            do { try DurableFile.write(templates[index].text, to: drafts[index]) } catch {
                throw StackFailure(error.description)
            }
        }
        for index in paths.indices {
            try check(paths[index])
            guard rename(drafts[index], paths[index]) == 0 else { throw Self.unwritable(paths[index]) }
        }
    }

    private func summary(of export: AccountExport, paths: [String]) -> [String] {
        var lines: [String] = [""]
        for (template, file) in zip(export.templates, paths) {
            let count: String = "\(template.resourceCount) \(template.resourceCount == 1 ? "resource" : "resources")"
            lines.append("Wrote \(count) to \(file == Self.standardOutput ? "standard output" : file).")
            for parameter in template.parameters where parameter.choices.isEmpty {
                lines.append("  It needs the parameter \(parameter.name): \(parameter.description)")
            }
        }
        if paths.count > 1 {
            lines.append("One template cannot have them all. Deploy the files in order, each as a stack.")
        }
        let next: String = path(ofPart: paths.count)
        if path != Self.standardOutput, access(next, F_OK) == 0 { lines.append("\(next) is not part of this export.") }
        return lines
    }

    private static func report(_ export: AccountExport, paths: [String]) -> JSONValue {
        let files: [JSONValue] = zip(export.templates, paths).map { (template: ExportedTemplate, file: String) in
            let needed: [JSONValue] = template.parameters.filter(\.choices.isEmpty).map { .string($0.name) }
            return .object([
                "path": .string(file), "resources": .integer(template.resourceCount), "parameters": .array(needed),
            ])
        }
        let remarks: [JSONValue] = export.remarks.map {
            .object(["kind": .string($0.kind.rawValue), "subject": .string($0.subject), "reason": .string($0.reason)])
        }
        return .object(["files": .array(files), "isComplete": .bool(export.isComplete), "remarks": .array(remarks)])
    }

    private static func unwritable(_ file: String) -> StackFailure {
        StackFailure("\(file) cannot be written: \(InputFile.lastError)")
    }
}
