using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>A feature's part in <c>mesh</c>.</summary>
public interface IMeshDetails : IContribution
{
    /// <param name="network">Null for the default network.</param>
    MeshAnswer AddTo(MeshAnswer mesh, NodeState state, NetworkName? network);
}
