import Foundation

/// The working tree that the tests were built from.
package enum ProjectRoot {
    package static let url: URL = URL(filePath: #filePath).resolvingSymlinksInPath()
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()
}
