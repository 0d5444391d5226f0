using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Output;

/// <summary>A column that a feature adds to a table of the core.</summary>
public sealed record TableColumn<TRow>(string Header, Func<TRow, string?> Cell);

/// <summary>A feature's contribution to the output of <c>fabric mesh</c>.</summary>
public interface IMeshView : IContribution
{
    /// <returns>Null if the feature has no data for this node.</returns>
    TableColumn<PeerEntry>? ColumnOf(MeshResult mesh) => null;

    /// <summary>Writes details below the table.</summary>
    void WriteDetails(MeshResult mesh, TextOutput output);
}

/// <summary>A feature's contribution to the output of <c>fabric ports --verbose</c>.</summary>
public interface IPortsView : IContribution
{
    /// <returns>Null if no port uses the feature.</returns>
    TableColumn<PortEntry>? ColumnOf(PortsResult ports);
}

/// <summary>A feature's contribution to the output of <c>fabric trace</c>.</summary>
public interface ITraceView : IContribution
{
    /// <summary>Writes indented lines below the verdict.</summary>
    void WriteDetails(TraceResult trace, TextOutput output);
}
