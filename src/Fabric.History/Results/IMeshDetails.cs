using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Lets a feature add details to the output of <c>fabric mesh</c>.</summary>
public interface IMeshDetails : IContribution
{
    /// <param name="network">Null for the default network.</param>
    MeshResult AddTo(MeshResult mesh, NodeState state, NetworkName? network);
}
