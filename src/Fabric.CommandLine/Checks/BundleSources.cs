using Fabric.Actors;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Checks;

/// <summary>A feature's custom resources and DaemonSets, which <c>fabric support-bundle</c> and <c>fabric check</c> read.</summary>
public interface IClusterObjects : IContribution
{
    /// <summary>The resource names in kubectl's format.</summary>
    IEnumerable<string> Resources { get; }

    /// <summary>The optional DaemonSets of the chart.</summary>
    IEnumerable<string> DaemonSets => [];
}

/// <summary>A feature's file next to a node's journal. Support bundles include it.</summary>
public interface IBundleFile : IContribution
{
    string Name { get; }

    /// <summary>A plural noun for the file's contents.</summary>
    string Contents { get; }

    /// <param name="redaction">Null keeps names and addresses.</param>
    /// <exception cref="JournalException">The file can't be read.</exception>
    void Copy(string from, string to, DateTimeOffset since, Redaction? redaction);

    /// <summary>Deletes a copy, and any files created by reading it.</summary>
    void Delete(string path);
}
