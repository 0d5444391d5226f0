using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Output;

/// <summary>A column that a feature adds to a table of the core.</summary>
public sealed record TableColumn<TRow>(string Header, Func<TRow, string?> Cell);

/// <summary>A feature's part in what <c>fabric mesh</c> prints.</summary>
public interface IMeshView : IContribution
{
    /// <returns>Null if the feature has nothing to say about this node.</returns>
    TableColumn<PeerEntry>? ColumnOf(MeshAnswer mesh) => null;

    /// <summary>Writes what follows the table.</summary>
    void WriteDetails(MeshAnswer mesh, TextWriter output);
}

/// <summary>A feature's part in what <c>fabric ports --verbose</c> prints.</summary>
public interface IPortsView : IContribution
{
    /// <returns>Null if no port uses the feature.</returns>
    TableColumn<PortEntry>? ColumnOf(PortsAnswer ports);
}

/// <summary>A feature's part in what <c>fabric trace</c> prints.</summary>
public interface ITraceView : IContribution
{
    /// <summary>Writes indented lines below the verdict.</summary>
    void WriteDetails(TraceAnswer trace, TextWriter output);
}
