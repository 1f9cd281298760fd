/// How a node recognizes the code that a worker on its own machine runs.
package enum DeployedCode {
    /// The worker relays the code's connections to a node on IPv4 loopback from this address, and the code cannot choose another.
    package static let sourceAddress: String = "127.0.66.1"
}
