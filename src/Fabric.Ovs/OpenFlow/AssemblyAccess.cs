using System.Runtime.CompilerServices;

// The tests read and write individual messages, which the public API does not expose.
[assembly: InternalsVisibleTo("Fabric.Ovs.Tests")]
