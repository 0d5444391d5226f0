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
