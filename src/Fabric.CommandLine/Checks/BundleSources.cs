using Fabric.Actors;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Checks;

/// <summary>A feature's custom resources and DaemonSets, which <c>fabric support-bundle</c> and <c>fabric check</c> read.</summary>
public interface IClusterObjects : IContribution
{
    /// <summary>As kubectl names them.</summary>
    IEnumerable<string> Resources { get; }

    /// <summary>The optional DaemonSets of the chart.</summary>
    IEnumerable<string> DaemonSets => [];
}

/// <summary>A feature's file beside a node's journal, which a support bundle includes.</summary>
public interface IBundleFile : IContribution
{
    string Name { get; }

    /// <summary>What it holds, in the plural.</summary>
    string Contents { get; }

    /// <param name="redaction">Null keeps names and addresses.</param>
    /// <exception cref="JournalException">The file can't be read.</exception>
    void Copy(string from, string to, DateTimeOffset since, Redaction? redaction);

    /// <summary>Deletes a copy, with the files that reading it has made.</summary>
    void Delete(string path);
}
