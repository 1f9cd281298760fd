import Foundation
import Yams

/// The folder in which commands look for the configuration of the node on this machine.
package enum ConfigurationFolder {
    /// How the `main.yaml` of the Debian package begins.
    private static let packageHeader: String = "# A node on this machine: "

    /// The names of the configuration files. The one that the package has installed counts only if it is alone or has data, so
    /// that nobody has to remove it after `busbar init` or `busbar join`.
    package static func names(in folder: String) -> [String] {
        let all = ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).filter {
            $0.hasSuffix(".yaml")
        }
        return all.filter { all.count == 1 || $0 != "main.yaml" || !isUnused("\(folder)/\($0)") }.sorted()
    }

    private static func isUnused(_ file: String) -> Bool {
        guard let text = try? TextFile.read(file, limit: .configuration), text.hasPrefix(packageHeader),
            let data = (try? YAMLText.compose(text))?.mapping?["data"]?.string
        else { return false }
        return (try? FileManager.default.contentsOfDirectory(atPath: FileFolder(of: file).path(data)))?.isEmpty == true
    }
}
