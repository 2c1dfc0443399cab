objectives: { rto: 30min, rpo: 1h }
server: { nodes: 1, raft: { performance-multiplier: 1 } }
