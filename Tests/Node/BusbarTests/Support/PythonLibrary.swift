import Foundation
import TestSupport

/// The libraries of the end-to-end tests that also run as programs.
enum PythonLibrary {
    /// The words that run one with the Python that has boto3. It keeps its files in `folder`.
    static func command(_ name: String, in folder: String) -> [String] {
        let root = ProjectRoot.url.path
        let python = ProcessInfo.processInfo.environment["BUSBAR_PYTHON"] ?? "\(root)/.build-tools/python/bin/python3"
        let variables = ["BUSBAR_WORK=\(folder)", "AWS_EC2_METADATA_DISABLED=true"]
        return ["env"] + variables + [python, "\(root)/Tests/EndToEnd/lib/\(name)"]
    }
}
