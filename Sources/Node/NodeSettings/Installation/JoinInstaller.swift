import Foundation
import Glibc

/// Writes the files of a joining node. The configuration comes last, so an interrupted join can be repeated.
package struct JoinInstaller {
    /// A secret that lets this machine alone repeat an unfinished join with the same token.
    package let claim: String

    private let layout: JoinLayout
    private let isResumed: Bool

    /// Checks that the machine has no node yet, and stores the claim before the token is spent.
    package init(_ layout: JoinLayout) throws {
        try layout.checkUnused()
        self.layout = layout
        isResumed = FileManager.default.fileExists(atPath: layout.claimFile)
        var random: any RandomNumberGenerator = SystemRandomNumberGenerator()
        claim = isResumed ? try TextFile.read(layout.claimFile) : JoinToken.makeSecret(using: &random)
        try layout.makeDirectory(layout.folder)
        try layout.write(Data(claim.utf8), to: layout.claimFile)
    }

    /// Cleans up after the cell has refused the token.
    package func abandon() {
        if !isResumed { unlink(layout.claimFile) }
    }

    /// Writes the files, and returns a line about each.
    ///
    /// - Throws: ``ConfigurationFile/Invalid`` if the node would not start on this machine, else ``JoinFailure``.
    package func install(_ plan: JoinPlan) throws -> [String] {
        let different = plan.files.filter { file in
            FileManager.default.fileExists(atPath: file.path)
                && FileManager.default.contents(atPath: file.path) != file.content
        }
        if let file = different.first(where: { !$0.mayReplace }) {
            throw JoinFailure("\(file.path) differs from the cell's file; move it away if no other node uses it")
        }
        try layout.makeDirectory(layout.data)
        var lines: [String] = []
        for file in different {
            guard rename(file.path, file.path + ".before-join") == 0 else { throw DurableFile.failure(file.path) }
            lines.append("Kept the former file as \(file.path).before-join")
        }
        for file in plan.files where !FileManager.default.fileExists(atPath: file.path) {
            try layout.write(file.content, to: file.path)
            lines.append("Wrote \(file.path)")
        }
        try layout.writeConfiguration(plan.configuration)
        unlink(layout.claimFile)
        return lines + ["Wrote \(layout.configuration)"]
    }
}
